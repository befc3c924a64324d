package nodetest_test

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type cargo struct{ s *actor.State }

func newCargo(_ context.Context, s *actor.State) (*cargo, error) { return &cargo{s}, nil }

func (b *cargo) Fill(ctx context.Context, size int) error {
	value := make([]byte, size)
	rand.Read(value)
	return b.s.Storage().Put(ctx, "value", value)
}

func wantFillTime(t *testing.T, c *nodetest.Cluster, size int, least, most time.Duration) {
	t.Helper()
	began := time.Now()
	err := c.Client().Object("Cargo", "b").Call(t.Context(), "Fill", size, nil)
	if took := time.Since(began); err != nil || took < least || took > most {
		t.Fatalf("a write took %v, want %v to %v: %v", took, least, most, err)
	}
}

// Of two nodes, each write needs both.
func TestSlownessLastsUntilItIsEnded(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		const size, ms = 20_000, time.Millisecond
		c := nodetest.Start(t, 2, actor.Define("Cargo", newCargo))
		c.Settle()
		c.SlowLinks(1, 10*ms)
		wantFillTime(t, c, size, 20*ms, 30*ms)
		c.LimitLinks(1, 1_000_000)
		wantFillTime(t, c, size, 40*ms, 50*ms)
		c.Stop(1)
		c.SlowDisk(1, 60*ms)
		c.Relocate(1)
		c.Settle()
		wantFillTime(t, c, 1, 0, time.Minute) // the client finds the new address
		c.SlowDisk(0, 60*ms)
		wantFillTime(t, c, size, 100*ms, 170*ms)
		c.SlowLinks(1, 0)
		c.LimitLinks(1, 0)
		c.SlowDisk(0, 0)
		c.SlowDisk(1, 0)
		time.Sleep(time.Second)
		wantFillTime(t, c, size, 0, 10*ms)
	})
}

// The database begins new WALs and gives space back meanwhile. Both take locks.
func TestSlowDiskDoesNotStopVirtualTime(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Cargo", newCargo))
		c.SlowDisk(0, time.Second)
		for range 100 {
			wantFillTime(t, c, 50_000, time.Second, 3*time.Second)
		}
		c.Stop(0)
	})
}
