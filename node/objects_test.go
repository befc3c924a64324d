package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestObjectsWithoutOwner: objects are listed and read while a node is dead, and, from the copy
// that is left, while there is no majority. A change then waits for one.
func TestObjectsWithoutOwner(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		ctx := context.Background()
		const objects = 40
		for i := range objects {
			if err := c.Client().Object("Counter", fmt.Sprintf("k%02d", i)).Call(ctx, "Increment",
				1, nil); err != nil {
				t.Fatal(err)
			}
		}
		ask := func(name string, q, into any) error {
			t.Helper()
			body, err := json.Marshal(q)
			if err != nil {
				t.Fatal(err)
			}
			var b []byte
			for range 100 {
				if b, err = c.Client().Request(ctx, "10.0.0.1:7420", name, body); err == nil {
					return json.Unmarshal(b, into)
				}
				time.Sleep(100 * time.Millisecond) // virtual
			}
			return err
		}
		look := func(owned bool) {
			copied := ops.MayCopy{Copy: !owned}
			t.Helper()
			var got ops.Objects
			if err := ask("objects", ops.ObjectsRequest{Class: "Counter", MayCopy: copied},
				&got); err != nil {
				t.Fatal(err)
			}
			if len(got.Objects) != objects || got.Objects[7].Key != "k07" || got.Cursor != "" ||
				owned != (got.Copied == 0) {
				t.Errorf("%d objects, %+v", len(got.Objects), got)
			}
			var i ops.Inspection
			if err := ask("inspect", ops.ObjectRequest{Object: "Counter/k07", MayCopy: copied},
				&i); err != nil {
				t.Fatal(err)
			}
			if i.Keys != 1 || owned != (i.Owner != nil) {
				t.Errorf("owned %v: %+v", owned, i)
			}
		}
		look(true)
		c.Kill(2)
		look(true)
		c.Kill(1)
		time.Sleep(5 * time.Second) // until node 0 knows that it leads nothing
		look(false)
		if err := ask("delete", ops.DeleteRequest{Object: "Counter/k07"},
			&struct{}{}); err == nil {
			t.Error("deleted without a majority")
		}
		c.Restart(1)
		if err := ask("delete", ops.DeleteRequest{Object: "Counter/k07"},
			&struct{}{}); err != nil {
			t.Error(err)
		}
	})
}

// TestListWhileShardsMove lists objects page by page while shards change their owners and other
// objects come and go. What stood still is listed once.
func TestListWhileShardsMove(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		ctx, end := context.WithCancel(t.Context())
		defer end()
		ask := func(name string, q any) (b []byte) {
			body, err := json.Marshal(q)
			if err != nil {
				t.Error(err)
			}
			for range 100 { // a shard may be on its way
				if b, err = c.Client().Request(ctx, "10.0.0.1:7420", name, body); err == nil ||
					ctx.Err() != nil {
					return b
				}
				time.Sleep(100 * time.Millisecond)
			}
			t.Errorf("%s: %v", name, err)
			return nil
		}
		store := func(key string) {
			ask("import", map[string]any{"object": "Counter/" + key,
				"storage": []any{map[string]any{"key": "n", "value": 1}}})
		}
		const objects = 1500
		for i := range objects {
			store(fmt.Sprintf("%04d", i))
		}
		var others sync.WaitGroup
		var changed atomic.Int64
		for i := range 3 {
			others.Go(func() {
				for n := i; ctx.Err() == nil; n = (n + 611) % objects {
					key := fmt.Sprintf("%04d~%d", n, i)
					store(key)
					time.Sleep(time.Millisecond)
					ask("delete", ops.DeleteRequest{Object: "Counter/" + key})
					changed.Add(1)
				}
			})
		}
		seen, pages := map[string]int{}, 0
		for q := (ops.ObjectsRequest{Class: "Counter", Limit: 50}); ; pages++ {
			var page ops.Objects
			if err := json.Unmarshal(ask("objects", q), &page); err != nil {
				t.Fatal(err)
			}
			for _, o := range page.Objects {
				seen[o.Key]++
			}
			if q.Cursor = page.Cursor; q.Cursor == "" {
				break
			}
			if from := wiring.Of(c.Node(pages % 3)); pages%4 == 0 && len(from.Owned()) > 0 {
				if _, err := from.Move(ctx, from.Owned()[0], 0); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		end()
		others.Wait()
		for i := range objects {
			if n := seen[fmt.Sprintf("%04d", i)]; n != 1 {
				t.Errorf("object %d was listed %d times", i, n)
			}
		}
		if changed.Load() < int64(pages) {
			t.Errorf("only %d other objects came and went during %d pages", changed.Load(), pages)
		}
	})
}

// TestSlowOwnerIsHeard asks a node that is far away from the object's owner. The answer takes
// longer than the node waits before it also asks others.
func TestSlowOwnerIsHeard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		key := ""
		for i := 0; key == "" || c.Owner("Counter", key) != 1; i++ {
			key = fmt.Sprint(i)
		}
		c.Network().Delay(c.Host(0), c.Host(1), 200*time.Millisecond, 200*time.Millisecond)
		for name, request := range map[string]string{
			"inspect": `{"object":"Counter/` + key + `"}`,
			"objects": `{"class":"Counter"}`,
		} {
			var err error
			for range 3 { // a request has two seconds, and the connection is not there yet
				if _, err = c.Client().Request(t.Context(), "10.0.0.1:7420", name,
					[]byte(request)); err == nil {
					break
				}
			}
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestPageOfOneShardIsFull lists objects that all belong to the same shard, far more than its share
// of a page.
func TestPageOfOneShardIsFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, stock.Counter())
		r := wiring.Of(c.Node(0)).Ring()
		for i, stored := 0, 0; stored < 120; i++ {
			if key := fmt.Sprint(i); r.ShardOf("Counter", key) == 0 {
				stored++
				err := c.Client().Object("Counter", key).Call(t.Context(), "Increment", 1, nil)
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		b, err := c.Client().Request(t.Context(), c.Node(0).Addr(), "objects",
			[]byte(`{"class": "Counter", "limit": 100}`))
		var page ops.Objects
		if err := errors.Join(err, json.Unmarshal(b, &page)); err != nil {
			t.Fatal(err)
		}
		if len(page.Objects) != 100 || page.Cursor == "" {
			t.Errorf("%d objects and the cursor %q", len(page.Objects), page.Cursor)
		}
	})
}
