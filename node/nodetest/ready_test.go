package nodetest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func awaitReady(t *testing.T, c *Cluster, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		select {
		case <-c.Node(i).Ready():
		case <-time.After(time.Minute):
			t.Fatalf("node %d is not ready after a minute", i)
		}
	}
}

// TestReadyMeansCaughtUp: a node that needs a slow snapshot serves long before it has it. Once it
// is ready, the next node may stop, and no write waits.
func TestReadyMeansCaughtUp(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Map())
		awaitReady(t, c, 0, 1, 2)
		for i, m := range c.members {
			c.Kill(i)
			m.cfg.SnapshotRate = 1 << 20
		}
		c.Restart(0, 1) // after all were down, a majority is enough
		awaitReady(t, c, 0, 1)
		value := randomValue(1 << 20)
		for _, key := range "abcdefghij" { // more than a log keeps
			callMaps(t, c, 1, "Put", map[string]any{string(key): value})
		}
		time.Sleep(time.Second) // until the logs are checked

		began := time.Now()
		c.Restart(2)
		awaitReady(t, c, 2)
		if took := time.Since(began); took < 5*time.Second {
			t.Errorf("ready after %v, but the snapshot takes longer", took)
		}
		c.Stop(0)
		began = time.Now()
		callMaps(t, c, 1, "Put", map[string]any{"k": 1})
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("a write waited for %v", took)
		}
	})
}

// TestQuickRestartIsReadyWhenItCounts: a node that has missed nothing is still of no use while it
// waits out the promises of its last process.
func TestQuickRestartIsReadyWhenItCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Map())
		c.Stop(2)
		c.Restart(2)
		awaitReady(t, c, 2)
		synctest.Wait()
		if s, err := ops.At(c.Client(), c.Node(0).Addr()).Status(t.Context()); err != nil ||
			s.Tolerates != 1 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

// TestFailoversAreLogged, by the node that loses and by those that take over. A restart is none.
func TestFailoversAreLogged(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Map())
		logged := func(i int, text string) bool {
			return strings.Contains(c.members[i].log.String(), text)
		}
		c.Stop(2)
		c.Restart(2)
		c.Settle()
		time.Sleep(2 * time.Second)
		for i := range 3 {
			if logged(i, "has lost shards") || logged(i, "has taken over") {
				t.Errorf("node %d takes a restart for a failover", i)
			}
		}
		c.Cut(2)
		time.Sleep(4 * time.Second)
		if !logged(2, "has lost shards") ||
			!logged(0, "has taken over") && !logged(1, "has taken over") {
			t.Error("a node was cut off in silence")
		}
	})
}
