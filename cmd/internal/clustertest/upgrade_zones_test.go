package clustertest

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestUpgradeWithZones updates a cluster and gives it zones in the same restarts, and takes two
// nodes back. Nodes and commands of 0.1.0 must ignore the zones in all that they receive.
func TestUpgradeWithZones(t *testing.T) {
	t.Parallel()
	runUpgrades(t, anyRevision, testUpgradeWithZones)
}

func testUpgradeWithZones(t *testing.T, rev string) {
	older := buildRevision(t, rev)
	nodes := cmdtest.StartNodesOf(t, older, 3, "--timing", "slow", "--shards", "8")
	h := newHistory(t, nodes)
	restart := func(n *cmdtest.Node, binary string, args []string) {
		n.Terminate(t)
		n.Binary, n.Args = binary, args
		n.Start(t)
		n.WaitServing(t)
		awaitStatus(t, ops.At(h.cl, n.Listen), func(s *ops.Status) bool { return s.Tolerates == 1 })
		h.waitForMore(t, killCounters, "after a restart")
		out, err := exec.Command(older, "status", "--server", nodes[0].Listen).CombinedOutput()
		if err != nil {
			t.Fatalf("the older status: %v\n%s", err, out)
		}
	}
	for i, n := range nodes {
		restart(n, "", append(n.Args, "--zone", string(rune('a'+i))))
	}
	awaitStatus(t, ops.At(h.cl, nodes[0].Listen),
		func(s *ops.Status) bool { return s.ToleratesZones == 1 })
	for _, n := range nodes[1:] {
		restart(n, older, n.Args[:slices.Index(n.Args, "--zone")])
	}
	h.finish(t)
}
