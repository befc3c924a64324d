package clustertest

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
)

func TestUpgradeRevealsNoIDsToAnExistingReader(t *testing.T) {
	is060 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release060)
	}
	runUpgrades(t, is060, testUpgradeRevealsNoIDs)
}

func testUpgradeRevealsNoIDs(t *testing.T, rev string) {
	const id = "0b9c7a1e-5f43-4c1d-9a55-3d2f6e8b7c10"
	older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
	t.Chdir(t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	if err := errors.Join(
		os.WriteFile("wrangler.json", []byte(`{"name": "shop", "main": "w.js"}`), 0o600),
		os.WriteFile("w.js", []byte(`export default { fetch(r) { throw Error(r.url) } }`), 0o600),
		exec.Command(older, "cert", "init", "shop", "--ca", "ca").Run(),
		exec.Command(older, "cert", "issue", "node", "x", "--ca", "ca", "--out", "node").Run(),
		os.Link("ca/ca.key", "node/ca.key"),
	); err != nil {
		t.Fatal(err)
	}
	nodes := cmdtest.StartNodesOf(t, older, 3, "--shards", "4", "--timing", "slow", "--tls", "node",
		"--workers", "--web", "127.0.0.1:0")

	restart := func(n *cmdtest.Node, binary string) {
		n.Terminate(t)
		n.Binary = binary
		n.Start(t)
		n.WaitServing(t)
	}
	// run waits for success, because a node that has just started refuses tokens.
	run := func(binary, token, line string) string {
		t.Helper()
		var out []byte
		cmdtest.Eventually(t, line, func() bool {
			c := exec.Command(binary, append(strings.Fields(line), "--server", nodes[0].Listen)...)
			c.Env = append(os.Environ(), "RINGFENCE_LOGIN="+token)
			c.Stderr = t.Output()
			var err error
			out, err = c.Output()
			return err == nil
		})
		return strings.TrimSpace(string(out))
	}
	wantIDs := func(when, token string, want bool) {
		t.Helper()
		for _, binary := range []string{older, newer} {
			const past = "tail shop --since 1h --no-follow --json"
			all := run(binary, token, past)
			found := run(binary, token, past+" --search "+id)
			if !strings.Contains(all, "orders/") || strings.Contains(all, id) != want ||
				(found != "") != want {
				t.Fatalf("%s, the reader sees %q and finds %q; want IDs: %v", when, all, found, want)
			}
		}
	}

	run(older, "", "deploy --tls node")
	web := nodes[0].AwaitLine(t, "web port at ")
	resp, err := http.Get("http://" + web + "/orders/" + id)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	existing := run(older, "", "token create existing --role reader --tls node")
	wantIDs("before the upgrade", existing, false)

	const create = "token create logs --role reader --show-ids --tls node"
	restart(nodes[0], newer)
	wantIDs("during the upgrade", existing, false)
	for _, n := range nodes[:2] { // a new node, and an old one
		cmdtest.Run(t, append(strings.Fields(create), "--server", n.Listen)...).
			Want(t, 1, "needs 0.7.0 on all nodes")
	}

	restart(nodes[1], newer)
	restart(nodes[2], newer)
	logs := run(newer, "", create)
	wantIDs("after the upgrade", existing, false)
	wantIDs("with --show-ids", logs, true)

	restart(nodes[0], older)
	wantIDs("after a rollback", logs, false)
}
