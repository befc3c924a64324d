package clustertest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/local"
)

func TestUpgradeRefusesPatternsBesideAnOldProcess(t *testing.T) {
	is030 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release030)
	}
	runUpgrades(t, is030, testUpgradeRefusesPatternsBesideAnOldProcess)
}

func testUpgradeRefusesPatternsBesideAnOldProcess(t *testing.T, rev string) {
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"shop.json": `{"name": "shop", "main": "shop.js", "routes": ["shop.test/*"]}`,
		"shop.js":   `export default { fetch: () => new Response("the shop") }`,
		"api.json":  `{"name": "api", "main": "api.js", "routes": ["127.0.0.1/api/*"]}`,
		"api.js":    `export default { fetch: () => new Response("the API") }`,
	} {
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
	restart := func(binary string, which ...*cmdtest.Node) {
		for _, p := range which {
			p.Terminate(t)
			p.Binary = binary
			p.Start(t)
			if p != gateway {
				p.WaitServing(t)
			}
		}
	}
	deploy := func(binary, flags string, succeeds bool, want string) {
		t.Helper()
		args := strings.Fields("deploy --server " + server + " --config " + flags)
		out, err := exec.Command(binary, args...).CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: got %v, want success %v and %q in\n%s", flags, err, succeeds, want, out)
		}
	}
	deploy(newer, "shop.json", true, "the routes of the Wrangler file have no effect")
	restart(newer, nodes[:2]...)
	deploy(newer, "api.json", false, nodes[2].Listen)
	restart(newer, nodes[2])
	gateway.Start(t)
	awaitPageText(t, url, "the shop")
	deploy(newer, "api.json --host 127.0.0.1/api/*", false, "but gateway ")

	restart(newer, gateway)
	deploy(newer, "shop.json", true, "does not come from its Wrangler file")
	deploy(newer, "api.json", true, "Hosts: 127.0.0.1/api/*.")
	deploy(older, "api.json", true, "Deployed api")
	awaitPageText(t, url+"/api/a", "the API")
	awaitPageText(t, url, "the shop")

	// Without patterns, the way back is open again.
	deploy(newer, "api.json --host api.test", true, "Hosts: api.test.")
	restart(older, append(nodes, gateway)...)
	deploy(older, "api.json", true, "Deployed api")
	awaitPageText(t, url+"/api/a", "the shop")
}
