package nodetest

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
)

// Two of three nodes lose their power and come back at new addresses. No ring can have the
// addresses before there is a majority, so the remaining node must find the others by gossip.
func TestMostNodesMoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Classes()...)
		time.Sleep(3 * time.Second)
		c.Kill(1)
		c.Kill(2)
		time.Sleep(500 * time.Millisecond)
		for _, i := range []int{1, 2} {
			m := c.member(i)
			c.waitEnded(i, m)
			m.restore()
			m.host.PowerOff()
			m.host = c.newHost(fmt.Sprintf("10.0.3.%d", i))
			m.cfg.Listen, m.cfg.Gossip, m.cfg.Join = m.listen(), m.gossip(), c.seeds
			c.run(m)
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for key := range 20 {
			if _, err := actor.Call[int64](ctx, c.Client().Object("Counter", fmt.Sprint(key)),
				"Increment", 1, actor.Idempotent("x")); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 8*time.Second {
			t.Errorf("all objects answer after %v", took)
		}
		c.await(1)
		c.await(2)
	})
}
