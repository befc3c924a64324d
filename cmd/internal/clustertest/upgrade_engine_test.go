package clustertest

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
)

func TestUpgradeNeverRunsV8OnAnOldNode(t *testing.T) {
	rt := js.New(js.Config{})
	defer rt.Close()
	if _, err := rt.FindV8(); err != nil {
		t.Skip(err)
	}
	is030 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release030)
	}
	runUpgrades(t, is030, testUpgradeNeverRunsV8OnAnOldNode)
}

func testUpgradeNeverRunsV8OnAnOldNode(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"fast.json":  `{"name": "fast", "main": "fast.js"}`,
		"fast.js":    `export default { fetch: () => new Response("it computes") }`,
		"plain.json": `{"name": "plain", "main": "plain.js"}`,
		"plain.js":   `export default { fetch: () => new Response("it is plain") }`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	node := cmdtest.StartNodesOf(t, older, 1, "--shards", "2", "--timing", "slow", "--workers",
		"--web", at[0].Listen)[0]
	fast := "http://" + at[0].Listen
	plain := strings.Replace(fast, "127.0.0.1", "localhost", 1)
	restart := func(binary string) {
		node.Terminate(t)
		node.Binary = binary
		node.Start(t)
		node.WaitServing(t)
	}
	deploy := func(binary, flags string, succeeds bool, want string) {
		t.Helper()
		args := strings.Fields("deploy --server " + node.Listen + " --config " + flags)
		out, err := exec.Command(binary, args...).CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: got %v, want success %v and %q in\n%s", flags, err, succeeds, want, out)
		}
	}
	deploy(newer, "fast.json --engine v8", false, node.Listen+" runs a version before 0.4.0")
	restart(newer)
	deploy(newer, "fast.json --engine v8", true, "runs on V8")
	deploy(older, "fast.json", false, "with 0.4.0 or later")

	restart(older)
	deploy(older, "plain.json --host localhost", true, "Deployed plain") // it rewrites the table
	awaitPageText(t, plain, "it is plain")
	r, err := http.Get(fast)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	if r.StatusCode < 500 {
		t.Errorf("0.3.0 answers %d %s", r.StatusCode, body)
	}

	restart(newer)
	awaitPageText(t, fast, "it computes")
	deploy(newer, "fast.json", true, "runs on V8")
}
