package nodetest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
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
