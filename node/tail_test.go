package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// TestTailAcrossDeath: each call has one record, also while its shard moves or its owner dies.
func TestTailAcrossDeath(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter())
		ctx := context.Background()
		seen, after := map[string]int{}, [3]uint64{}
		read := func(i int) {
			t.Helper()
			for {
				q := tail.Question{Reader: "test", After: after[i]}
				body, err := json.Marshal(&q)
				if err != nil {
					t.Fatal(err)
				}
				b, err := c.Client().Request(ctx, fmt.Sprintf("10.0.0.%d:7420", i+1), "tail", body)
				if err != nil {
					t.Fatalf("node %d: %v", i, err)
				}
				var a tail.Answer
				if err := json.Unmarshal(b, &a); err != nil {
					t.Fatal(err)
				}
				after[i] = a.Last
				if len(a.Records) == 0 {
					return
				}
				for _, r := range a.Records {
					if r.Outcome == "ok" {
						seen[r.Key]++
					}
				}
			}
		}
		calls := 0
		call := func(n int) {
			t.Helper()
			for range n {
				key := fmt.Sprint(calls)
				calls++
				o := c.Client().Object("Counter", key)
				if err := o.Call(ctx, "Increment", 1, nil, actor.Idempotent(key)); err != nil {
					t.Fatalf("call %s: %v", key, err)
				}
			}
		}
		for i := range 3 {
			read(i)
		}
		call(200)
		n := c.Node(1)
		for _, s := range wiring.Of(n).Owned()[:2] {
			if _, err := wiring.Of(n).Move(ctx, s, 0); err != nil {
				t.Fatal(err)
			}
			call(50)
		}
		for i := range 3 {
			read(i)
		}
		c.Kill(2)
		call(200)
		time.Sleep(time.Second)
		read(0)
		read(1)
		for i := range calls {
			if n := seen[fmt.Sprint(i)]; n != 1 {
				t.Errorf("call %d has %d records", i, n)
			}
		}
	})
}
