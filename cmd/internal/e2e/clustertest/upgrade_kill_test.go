package clustertest

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// TestUpgradeAfterAKill: a node reads the write-ahead log that the last release has left open. It
// is alone, so no replica can make up for a loss.
func TestUpgradeAfterAKill(t *testing.T) {
	slowtest.Step(t, "upgrade")
	t.Parallel()
	older := buildRevision(t, lastRelease)
	n := cmdtest.StartNodesOf(t, older, 1, "--shards", "4", "--timing", "slow")[0]
	count := countOn(t, n, 0)

	n.Kill(t)
	n.Binary = ""
	n.Start(t)
	n.WaitServing(t)
	countOn(t, n, count)
	if log := n.Err.String(); strings.Contains(log, "lost the end") {
		t.Error(log)
	}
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
