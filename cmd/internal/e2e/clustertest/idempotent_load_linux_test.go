package clustertest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// More calls are in flight than the object has full records, and only the client retries.
func TestKeyedCallsOfManyCallersCountOnceThroughKills(t *testing.T) {
	slowtest.Step(t, "kill")
	const callers, key = 3000, "usage"
	nodes := cmdtest.StartNodes(t, 3)
	cl, err := client.Dial(t.Context(), []string{nodes[0].Listen, nodes[1].Listen, nodes[2].Listen},
		&client.Options{Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()

	o := &once{cl: cl, nodes: nodes}
	var stop atomic.Bool
	var wg sync.WaitGroup
	var mu sync.Mutex
	seen := map[int64]bool{}
	end := func() { stop.Store(true); wg.Wait() }
	defer end()
	for range callers {
		wg.Go(func() {
			for !stop.Load() {
				n, err := actor.Call[int64](context.Background(), cl.Object("Counter", key),
					"Increment", 1, actor.Idempotent(rand.Text()))
				switch e, _ := errors.AsType[*actor.Error](err); {
				case err == nil:
					o.answered.Add(1)
					mu.Lock()
					seen[n] = true
					mu.Unlock()
				case e != nil && e.Outcome == actor.MayHaveRun:
					o.unsure.Add(1)
				case e == nil || e.Outcome == actor.Ran:
					t.Error(err)
					return
				}
			}
		})
	}

	kills := slowtest.Pick(2, 20)
	for range kills {
		o.waitForMore(t, 3*callers)
		victim := o.owner(t, key)
		victim.Kill(t)
		o.waitForMore(t, 2*callers)
		victim.Start(t)
		victim.WaitServing(t)
	}
	end()

	count, err := actor.Call[int64](t.Context(), cl.Object("Counter", key), "Get", nil)
	acked, unsure := o.answered.Load(), o.unsure.Load()
	summary := fmt.Sprintf("%d kills: %d counted, %d acknowledged with %d different replies, "+
		"%d may have run", kills, count, acked, len(seen), unsure)
	if err != nil || count < acked || count > acked+unsure || int64(len(seen)) != acked {
		t.Fatalf("%s: %v", summary, err)
	}
	t.Log(summary)
}
