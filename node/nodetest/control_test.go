package nodetest

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Reports keep their connection, and no link keeps dialing a member that has left.
func TestIdleNodesOpenNoConnections(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var lastDial atomic.Int64
		c := &Cluster{t: t, classes: []actor.Class{relayClass}}
		c.prepare = func(m *member) []actor.Class {
			m.wired().Machine.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				lastDial.Store(time.Now().UnixNano())
				return m.host.Dial(ctx, addr)
			}
			return nil
		}
		quiet := func() string {
			if d := time.Since(time.Unix(0, lastDial.Load())); d < 7*time.Second {
				return "the last dial was " + d.String() + " ago"
			}
			return ""
		}
		c.form(4, 8)
		c.waitFor(serveTime, "idle nodes still dial", quiet)
		c.Leave(3)
		c.waitFor(serveTime, "nodes still dial without the member that left", quiet)
	})
}
