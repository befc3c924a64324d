package nodetest

import (
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/wiring"
)

func TestClusterGrowsToANodeForEachShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 4, 5, stock.Counter())
		c.Add()
		c.Settle()
		for i, m := range c.members {
			if owned := wiring.Of(m.n).Owned(); len(owned) != 1 {
				t.Errorf("node %d owns the shards %v, want one", i, owned)
			}
		}
	})
}
