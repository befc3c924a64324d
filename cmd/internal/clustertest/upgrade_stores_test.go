package clustertest

import (
	"crypto/md5"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestUpgradeKeepsStores upgrades a cluster with D1, KV, R2 and a private service node by node, and
// rolls it back. Each mix of versions takes deployments, and serves the stores at a gateway of each
// version. Then each version imports what the other has exported.
func TestUpgradeKeepsStores(t *testing.T) {
	t.Parallel()
	runUpgrades(t, sinceRelease(release030), testUpgradeKeepsStores)
}

func testUpgradeKeepsStores(t *testing.T, rev string) {
	source := filepath.Join(checkout(t), ".ci", "compat", "harbour")
	front, yard := filepath.Join(source, "front"), filepath.Join(source, "yard")
	main, _ := filepath.Glob(filepath.Join(source, "*_ref.go")) // the pattern is valid
	main = append(main, filepath.Join(source, "main.go"))
	older := buildMain(t, unpackRevision(t, rev), main...)
	newer := buildMain(t, checkout(t), main...)
	flags := []string{"--shards", "6", "--timing", "slow", "--workers"}
	nodes := cmdtest.StartNodesOf(t, older, 3, flags...)
	d := dialDepot(t, nodes)
	d.runCommand(older, "", "d1", "migrations", "apply", "DB", "--config",
		filepath.Join(front, "wrangler.jsonc"))
	d.runCommand(older, "", "deploy", yard, "--host", "none")
	d.runCommand(older, "", "deploy", front)
	gateways := []string{d.startGateway(older), d.startGateway(newer)}
	for _, gateway := range gateways {
		awaitPageText(t, gateway+"/apis", "packed")
	}
	awaitPageText(t, gateways[0]+"/fill", "5")
	large := strings.Repeat("0123456789abcdefg", 80_000)[:1_200_000]
	checkStores := func(gateway string) {
		t.Helper()
		awaitPageText(t, gateway+"/d1", `["größe 日本",0.25,[0,255]]`)
		for _, store := range []string{"/kv", "/r2"} {
			awaitPageText(t, gateway+store, fmt.Sprintf("%x", md5.Sum([]byte(large))))
		}
	}

	for round, binary := range []string{newer, newer, newer, older, older, older} {
		n := nodes[round%len(nodes)]
		n.Terminate(t)
		n.Binary = binary
		n.Start(t)
		n.WaitServing(t)
		awaitStatus(t, ops.At(d.cl, n.Listen), func(s *ops.Status) bool { return s.Tolerates == 1 })
		command, secret := []string{newer, older}[round%2], fmt.Sprint("secret-", round)
		d.runCommand(command, secret, "secret", "put", "WORD", "--name", "yard")
		d.runCommand(command, "", "deploy", yard)
		d.runCommand(command, "", "deploy", front)
		for _, gateway := range gateways {
			awaitPageText(t, gateway+"/bound", `"`+secret+`","office hours",5`)
			checkStores(gateway)
		}
	}

	for from, to := range map[string]string{older: newer, newer: older} {
		export := d.runCommand(from, "", "export")
		other := dialDepot(t, cmdtest.StartNodesOf(t, to, 1, flags...))
		other.runCommand(to, export, "import", "-", "--replace")
		checkStores(other.startGateway(to))
	}
}
