package nodetest

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// purse has two pockets. Each event moves money between two keys, so the sum never changes.
type purse struct{ s *actor.Storage }

func newPurse(_ context.Context, s *actor.State) (*purse, error) {
	return &purse{s.Storage()}, nil
}

func (p *purse) Put(ctx context.Context, pockets map[string]any) error {
	return p.s.PutMany(ctx, pockets)
}

// TestExportDuringHandOver: an object is exported as it was at one moment, also if its
// shard is handed over while the export runs. Authorize stands in for the time that the export
// spends on other objects: it runs after the lease was checked, and before the object is read.
func TestExportDuringHandOver(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, actor.Define("Purse", newPurse))
		var delay [3]atomic.Int64
		for i := range 3 {
			c.members[i].cfg.Authorize = func(_ context.Context, a actor.Access) error {
				if a.Action == actor.ActionExport {
					time.Sleep(time.Duration(delay[i].Load()))
				}
				return nil
			}
			c.Stop(i)
			c.Restart(i)
		}
		c.Settle()
		put := func(pockets map[string]any) {
			if err := c.Client().Object("Purse", "p").Call(t.Context(), "Put", pockets,
				nil); err != nil {
				t.Fatal(err)
			}
		}
		owner := c.Owner("Purse", "p")
		for i := range delay {
			delay[i].Store(int64(450 * time.Millisecond)) // a page of an export may take 500 ms
		}
		put(map[string]any{"a": 100, "b": 0, "c": 0})
		time.Sleep(time.Second)
		put(map[string]any{"a": 90, "b": 10})
		var export ops.Export
		done := make(chan error, 1)
		addr, shard := c.Node(owner).Addr(), c.shard("Purse", "p")
		go func() {
			b, err := c.Client().Request(t.Context(), addr, "export",
				fmt.Appendf(nil, `{"shard":%d}`, shard))
			if err == nil {
				err = json.Unmarshal(b, &export)
			}
			done <- err
		}()
		time.Sleep(5 * time.Millisecond)
		c.Move("Purse", "p")
		put(map[string]any{"a": 40, "c": 50})
		if err := <-done; err != nil || len(export.Objects) != 1 {
			t.Fatalf("%d objects, %v", len(export.Objects), err)
		}
		var line struct{ Storage []struct{ Value int } }
		if err := json.Unmarshal(export.Objects[0], &line); err != nil {
			t.Fatal(err)
		}
		sum := 0
		for _, e := range line.Storage {
			sum += e.Value
		}
		if sum != 100 {
			t.Errorf("the purse always held 100; its export holds %d: %s", sum, export.Objects[0])
		}
	})
}
