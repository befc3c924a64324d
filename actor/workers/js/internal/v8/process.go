package v8

import (
	"embed"
	"encoding/json"
	"fmt"
	"math/bits"
	"os"
	"os/exec"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

//go:embed child/*.js child/boot.cjs
var scripts embed.FS

// Start starts a child for an isolate with a limit of memory. Its young objects get up to young
// bytes; with fewer, V8 collects more often.
func (n *Node) Start(memory, young int) (*process.Child, error) {
	return n.start("serve.js", memory, young)
}

func (n *Node) start(entry string, memory, young int) (*process.Child, error) {
	cmd := exec.Command(n.Path, listFlags(memory, young)...)
	// The node's environment may have keys.
	cmd.Dir, cmd.Env = "/", []string{"TZ=UTC", "LANG=en_US.UTF-8"}
	if path, ok := os.LookupEnv("LD_LIBRARY_PATH"); ok {
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+path)
	}
	p, err := process.Start(cmd, makeScript(entry))
	if err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", n.Path, err)
	}
	return p, nil
}

// listFlags returns Node's arguments. A step may use twice the limit, since the shares of its
// neighbours do not count, and its garbage needs some more.
func listFlags(memory, young int) []string {
	halves := min(max(young>>21, 1), 16) // in MiB. V8 would round up to a power of two
	return []string{"--permission", "--disallow-code-generation-from-strings",
		"--frozen-intrinsics", "--disable-sigusr1", "--experimental-vm-modules", "--no-warnings",
		"--expose-gc", "--v8-pool-size=1",
		fmt.Sprint("--max-semi-space-size=", 1<<(bits.Len(uint(halves))-1)),
		fmt.Sprint("--max-old-space-size=", 2*memory>>20+16),
		fmt.Sprint("--wasm-max-mem-pages=", min(2*memory>>16, 1<<16)),
		"--eval", `require("vm").runInThisContext(require("fs").readFileSync(0, "utf8"), ` +
			`"ringfence:v8/boot.cjs")`}
}

var readScripts = sync.OnceValues(func() (boot, modules []byte) {
	sources := map[string]string{}
	files, _ := scripts.ReadDir("child") // they are embedded
	for _, f := range files {
		text, _ := scripts.ReadFile("child/" + f.Name())
		if strings.HasSuffix(f.Name(), ".js") {
			sources[f.Name()] = string(text)
		} else {
			boot = text
		}
	}
	modules, _ = json.Marshal(sources)
	return boot, modules
})

// makeScript wraps boot.cjs in a function, or its variables would be visible to other scripts.
func makeScript(entry string) []byte {
	boot, modules := readScripts()
	return fmt.Appendf(nil, "globalThis.boot = { entry: %q, sources: %s }; (() => {%s\n})()",
		entry, modules, boot)
}
