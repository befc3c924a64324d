package clustertest

import (
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// TestUpgradeLevelsAfterTheLastNode also stops the last old node, so that a new sequencer runs
// while a member is still old.
func TestUpgradeLevelsAfterTheLastNode(t *testing.T) {
	t.Parallel()
	is020 := func(t *testing.T, rev string) bool {
		return resolveRevision(t, rev) == resolveRevision(t, release020)
	}
	runUpgrades(t, is020, func(t *testing.T, rev string) {
		older, newer := buildRevision(t, rev), buildProgram(t, checkout(t))
		nodes := cmdtest.StartNodesOf(t, older, 5, "--shards", "20", "--timing", "slow")
		h := newHistory(t, nodes)
		first := ops.At(h.cl, nodes[0].Listen)
		readRing := func() *ring.Ring {
			r, err := first.Ring(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		before := readRing()
		countMoved := func() (moved int) {
			r := readRing()
			for s := range ring.ShardID(r.Shards()) {
				for _, rep := range r.Shard(s).Replicas {
					if old, _ := before.Shard(s).On(rep.Node); old != rep {
						moved++
					}
				}
			}
			return moved
		}
		refused := h.replace(t, nodes[:4], newer) + h.replace(t, nodes[4:], older)
		if refused != "" {
			t.Fatal(refused)
		}
		if moved := countMoved(); moved != 0 {
			t.Errorf("%d replicas moved while a member was old", moved)
		}
		if refused := h.replace(t, nodes[4:], newer); refused != "" {
			t.Fatal(refused)
		}
		awaitStatus(t, first, func(s *ops.Status) bool { return placedInZones(readRing(), s) })
		t.Logf("%d of %d replicas moved", countMoved(), 3*before.Shards())
		h.finish(t)
		if n := h.failed.Load(); n > 0 {
			t.Errorf("%d calls failed, the last one: %v", n, *h.lastErr.Load())
		}
	})
}
