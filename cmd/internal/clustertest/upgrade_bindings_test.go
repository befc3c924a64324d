package clustertest

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
)

var boundProjects = map[string]string{
	"front.json": `{"name": "front", "main": "front.js",
		"services": [{"binding": "BACK", "service": "back"}]}`,
	"front.js": `export default { async fetch(request, env) {
		try { return await env.BACK.fetch(request) } catch (e) { return new Response(e.message) }
	} }`,
	"back.json": `{"name": "back", "main": "back.js"}`,
	"back.js":   `export default { fetch: () => new Response("from the back") }`,
}

func TestUpgradeRefusesBindingsBesideAnOldProcess(t *testing.T) {
	is020 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release020)
	}
	runUpgrades(t, is020, testUpgradeRefusesBindingsBesideAnOldProcess)
}

func testUpgradeRefusesBindingsBesideAnOldProcess(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	t.Chdir(t.TempDir())
	for name, text := range boundProjects {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	nodes := cmdtest.StartNodesOf(t, older, 3, "--shards", "6", "--timing", "slow", "--workers")
	at, err := local.FreeAddrs(1)
	if err != nil {
		t.Fatal(err)
	}
	server, url := nodes[0].Listen, "http://"+at[0].Listen
	gateway := &cmdtest.Node{Binary: older, Err: cmdtest.NewOutput(),
		Args: []string{"gateway", "--server", server, "--workers", "--web", at[0].Listen}}
	restart := func(p *cmdtest.Node, binary string) {
		p.Terminate(t)
		p.Binary = binary
		p.Start(t)
		if p != gateway {
			p.WaitServing(t)
		}
	}
	deploy := func(flags string, succeeds bool, want string) {
		t.Helper()
		args := strings.Fields("deploy --server " + server + " --config " + flags)
		out, err := exec.Command(newer, args...).CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: got %v, want success %v and %q in\n%s", flags, err, succeeds, want, out)
		}
	}
	restart(nodes[0], newer)
	restart(nodes[1], newer)
	deploy("front.json", false, nodes[2].Listen)
	deploy("back.json --host none", false, nodes[2].Listen)
	deploy("front.json --allow-missing", true, "each use throws")

	restart(nodes[2], newer)
	gateway.Start(t)
	awaitPageText(t, url, "not supported")
	deploy("back.json --host none", false, "but gateway ")
	restart(gateway, newer)
	nodes[2].Terminate(t) // an updated member need not answer
	deploy("back.json --host none", true, "no address")
	deploy("front.json", true, "Deployed front")
	awaitPageText(t, url, "from the back")

	// An old gateway would take the private Worker for the default one.
	restart(gateway, older)
	cmdtest.Eventually(t, "the old gateway answers", func() bool {
		r, err := http.Get(url)
		if err == nil && r.StatusCode != http.StatusNotFound {
			t.Errorf("the old gateway serves a Worker: %s", r.Status)
		}
		return err == nil && r.Body.Close() == nil
	})
}
