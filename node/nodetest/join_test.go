package nodetest

import (
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestManyJoinAtOnce checks that a busy member says so, and that a joining node asks again.
func TestManyJoinAtOnce(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 3, 64, stock.Counter())
		const joiners = 20
		first := c.Len()
		for range joiners {
			m := c.newMember()
			m.cfg.Join = c.seeds
			c.run(m)
		}
		for i := first; i < c.Len(); i++ {
			c.await(i)
		}
		if n := len(c.ring().Members()); n != first+joiners {
			t.Errorf("%d of %d nodes are members", n, first+joiners)
		}
	})
}
