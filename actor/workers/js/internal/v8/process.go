package v8

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Tick is how long Read and Write wait. The kernel counts it, so it also passes in a test with
// virtual time.
const Tick = 20 * time.Millisecond

// Errors of a process that has ended. Any other one means a crash.
var (
	ErrKilled = errors.New("its process was killed")
	ErrMemory = errors.New("its process has run out of memory")
)

//go:embed child/*.js child/boot.cjs
var scripts embed.FS

// Process is a child. Only Exited is safe for concurrent use.
type Process struct {
	cmd             *exec.Cmd
	channel, stderr socket
	log             []byte // the end of its standard error

	exited  atomic.Bool
	running sync.Mutex // locked until it has exited. A channel could not cross into virtual time
	ticks   int        // that Read and Write have waited
}

// Start starts a child for an isolate with a limit of memory. Its young objects get up to young
// bytes; with fewer, V8 collects more often.
func (n *Node) Start(memory, young int) (*Process, error) {
	return n.start("serve.js", memory, young)
}

func (n *Node) start(entry string, memory, young int) (*Process, error) {
	p := &Process{cmd: exec.Command(n.Path, listFlags(memory, young)...), channel: none,
		stderr: none}
	// The node's environment may have keys.
	p.cmd.Dir, p.cmd.Env = "/", []string{"TZ=UTC", "LANG=en_US.UTF-8"}
	if path, ok := os.LookupEnv("LD_LIBRARY_PATH"); ok {
		p.cmd.Env = append(p.cmd.Env, "LD_LIBRARY_PATH="+path)
	}
	stdin, err := p.connect()
	defer stdin.close()
	if err == nil {
		err = launch(p)
	}
	p.closeChildEnds()
	for rest := makeScript(entry); err == nil && len(rest) > 0; {
		var count int
		count, err = p.note(stdin.write(rest))
		rest = rest[count:]
		if time.Duration(p.ticks)*Tick > startTime {
			err = errors.New("it does not read its script")
		}
	}
	if err != nil {
		p.Close()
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

// The launcher starts all children from one thread that never ends, because the kernel kills a
// child when its thread does. It also keeps their goroutines out of a test's virtual time, which
// would stand still while one waits for a process.
var launcher = struct {
	sync.Mutex
	requests chan *Process
	results  chan error
}{requests: make(chan *Process), results: make(chan error)}

func init() { go runLauncher() }

func runLauncher() {
	p := <-launcher.requests
	runtime.LockOSThread()
	for ; ; p = <-launcher.requests {
		err := startBound(p.cmd)
		if err == nil {
			// It is free. Lock would make .ci/locks think that this goroutine holds all children's.
			p.running.TryLock()
			go p.awaitExit()
		}
		launcher.results <- err
	}
}

func launch(p *Process) error {
	launcher.Lock()
	defer launcher.Unlock()
	launcher.requests <- p
	return <-launcher.results
}

func (p *Process) awaitExit() {
	_ = p.cmd.Wait() // explain reads its state
	p.exited.Store(true)
	p.running.Unlock()
}

// Exited reports whether the child has ended.
func (p *Process) Exited() bool { return p.exited.Load() }

// Read blocks its thread, which is cheaper than Go's poller. It returns 0 after a Tick without
// data. An error says why the child has ended.
func (p *Process) Read(b []byte) (int, error) { return p.note(p.channel.read(b)) }

// Write is the counterpart of Read.
func (p *Process) Write(b []byte) (int, error) { return p.note(p.channel.write(b)) }

func (p *Process) note(n int, open bool) (int, error) {
	if !open {
		return 0, p.explain()
	} else if n == 0 {
		p.ticks++
		p.readLog()
	}
	return n, nil
}

// maxLog holds the message of a crash, with the native stack that follows it.
const maxLog = 16 << 10

func (p *Process) readLog() {
	var piece [4096]byte
	for range 256 {
		n, _ := p.stderr.read(piece[:])
		if n == 0 {
			break
		}
		p.log = append(p.log[max(len(p.log)-maxLog, 0):], piece[:n]...)
	}
}

// explain returns the error for a child that has closed its end.
func (p *Process) explain() error {
	killed := p.stop()
	p.readLog()
	for _, text := range []string{"out of memory", "invalid size", "bad_alloc", "OOM"} {
		if bytes.Contains(p.log, []byte(text)) {
			return ErrMemory
		}
	}
	if killed {
		return ErrKilled
	}
	return fmt.Errorf("its process has ended (%v): %.400s", p.cmd.ProcessState,
		strings.Join(strings.Fields(string(p.log)), " "))
}

// stop ends the child, and reports whether a signal from outside has done so.
func (p *Process) stop() (killed bool) {
	if p.cmd.Process == nil {
		return false
	}
	_ = p.cmd.Process.Kill() // one that is exiting keeps its status
	p.running.Lock()
	defer p.running.Unlock()
	return wasKilled(p.cmd.ProcessState)
}

// Close ends the child, and waits for that.
func (p *Process) Close() {
	p.stop()
	p.channel.close()
	p.stderr.close()
	p.channel, p.stderr = none, none
}
