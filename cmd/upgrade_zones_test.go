package cmd

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

// TestUpgradeWithZones updates a cluster and gives it zones in the same restarts, and takes two
// nodes back. Nodes and commands of 0.1.0 must ignore the zones in all that they receive.
func TestUpgradeWithZones(t *testing.T) {
	runUpgrades(t, anyRevision, testUpgradeWithZones)
}

func testUpgradeWithZones(t *testing.T, rev string) {
	older := buildRevision(t, rev)
	nodes := startNodesOf(t, older, 3, "--timing", "slow", "--shards", "8")
	h := newHistory(t, nodes)
	restart := func(n *nodeProcess, binary string, args []string) {
		n.terminate(t)
		n.binary, n.args = binary, args
		n.start(t)
		n.waitServing(t)
		awaitStatus(t, ops.At(h.cl, n.listen), func(s *ops.Status) bool { return s.Tolerates == 1 })
		h.waitForMore(t, killCounters, "after a restart")
		out, err := exec.Command(older, "status", "--server", nodes[0].listen).CombinedOutput()
		if err != nil {
			t.Fatalf("the older status: %v\n%s", err, out)
		}
	}
	for i, n := range nodes {
		restart(n, "", append(n.args, "--zone", string(rune('a'+i))))
	}
	awaitStatus(t, ops.At(h.cl, nodes[0].listen),
		func(s *ops.Status) bool { return s.ToleratesZones == 1 })
	for _, n := range nodes[1:] {
		restart(n, older, n.args[:slices.Index(n.args, "--zone")])
	}
	h.finish(t)
}
