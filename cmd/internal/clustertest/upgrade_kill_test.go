package clustertest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/transport/client"
)

// TestUpgradeAfterAKill: each version reads the write-ahead log that the other has left open. The
// node is alone, so no replica can make up for a loss.
func TestUpgradeAfterAKill(t *testing.T) {
	t.Parallel()
	runUpgrades(t, anyRevision, func(t *testing.T, rev string) {
		older := buildRevision(t, rev)
		n := cmdtest.StartNodesOf(t, older, 1, "--shards", "4", "--timing", "slow")[0]
		count := countOn(t, n, 0)

		for _, binary := range []string{"", older, ""} {
			n.Kill(t)
			n.Binary = binary
			n.Start(t)
			n.WaitServing(t)
			count = countOn(t, n, count)
		}
		if log := n.Err.String(); strings.Contains(log, "lost the end") {
			t.Error(log)
		}
	})
}

// countOn increments a counter that must be at count, in many small writes, and returns its value.
func countOn(t *testing.T, n *cmdtest.Node, count int) int {
	cl, err := client.Dial(t.Context(), []string{n.Listen}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()

	for range 500 {
		count++
		got, err := actor.Call[int](t.Context(), cl.Object("Counter", "a"), "Increment", 1)
		if err != nil || got != count {
			t.Fatalf("the counter is %d, want %d: %v", got, count, err)
		}
	}
	return count
}
