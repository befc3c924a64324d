//go:build slow

package queue

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/stores"
	"github.com/ringfence/ringfence/actor/stores/trigger"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/sleep"
)

func TestBusyQueuesLetTheirNodeStopWithoutARepeatedBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		worker := new(program.Program)
		for i := range 40 { // so that several share a shard
			worker.External = append(worker.External, binding.Binding{Kind: binding.Consumer,
				Target: fmt.Sprint(i), Props: `{"max_batch_size": 1}`})
		}
		c := nodetest.Start(t, 3, NewClass(&trigger.Process{Table: fixedTable{worker},
			Run: func(ctx context.Context, _ *program.Program,
				e *program.Event) (program.Outcome, error) {
				if e.Messages[0].Attempts > 1 {
					t.Errorf("the queue %s has repeated a batch", e.Name)
				}
				return program.Outcome{}, sleep.For(ctx, 4*time.Second)
			}}))
		for _, b := range worker.External {
			check(t, stores.Change(t.Context(), c.Client().Object(binding.ClassQueue, b.Target),
				"Send", slices.Repeat(post("a"), 15), nil))
			<-time.After(100 * time.Millisecond)
		}
		began := time.Now()
		if c.Stop(0); time.Since(began) > 10*time.Second {
			t.Errorf("the node has stopped after %v", time.Since(began))
		}
		<-time.After(80 * time.Second)
		for _, b := range worker.External {
			var left program.Backlog
			check(t, c.Client().Object(binding.ClassQueue, b.Target).Call(t.Context(), "Measure",
				nil, &left))
			if left.Count > 0 {
				t.Errorf("the queue %s still has %d messages", b.Target, left.Count)
			}
		}
	})
}
