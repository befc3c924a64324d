//go:build slow

package queue

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/sleep"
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
		c.Stop(0)
		if time.Since(began) > 10*time.Second {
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

func TestAConcurrentQueueMovesWithoutARepeatedBatchAndCanBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.deploy(`"max_concurrency": 10`)
		c := nodetest.Start(t, 3, NewClass(r.process))
		jobs := c.Client().Object(binding.ClassQueue, "jobs")
		for i := range 1000 {
			body := fmt.Sprint(11+i%7, "s ", i)
			check(t, stores.Change(t.Context(), jobs, "Send", post(body), nil))
		}
		<-time.After(20 * time.Second)
		c.Move(binding.ClassQueue, "jobs")
		<-time.After(time.Minute)
		r.change(func() {
			if len(r.begun) != len(r.done)+10 || r.peak != 10 {
				t.Errorf("%d batches have begun, and %d ended", len(r.begun), len(r.done))
			}
		})

		began := time.Now()
		operator := ops.New(c.Client(), []string{c.Node(0).Addr()}, 30*time.Second)
		check(t, operator.Delete(t.Context(), ops.DeleteRequest{Object: "RingfenceQueue/jobs"}))
		if time.Since(began) > 2*time.Second {
			t.Errorf("the deletion has taken %v", time.Since(began))
		}
		r.change(func() { r.begun = nil })
		check(t, stores.Change(t.Context(), jobs, "Send", post("new"), nil))
		<-time.After(time.Minute)
		var left program.Backlog
		check(t, jobs.Call(t.Context(), "Measure", nil, &left))
		r.change(func() {
			if !slices.Equal(r.begun, []string{"new"}) || left.Count != 0 || r.running != 0 {
				t.Errorf("after the deletion, %q have begun, and %d are left", r.begun, left.Count)
			}
		})
	})
}

func TestASlowJobDoesNotStallAQueueThatWaitsToMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.deploy(`"max_concurrency": 3`)
		c := nodetest.Start(t, 2, NewClass(r.process))
		jobs := c.Client().Object(binding.ClassQueue, "jobs")
		check(t, stores.Change(t.Context(), jobs, "Send",
			append(post("3m"), slices.Repeat(post("5s"), 99)...), nil))
		<-time.After(time.Second)
		from := c.Owner(binding.ClassQueue, "jobs")
		moved := make(chan error)
		go func() {
			s := wiring.Of(c.Node(from)).Ring().ShardOf(binding.ClassQueue, "jobs")
			_, err := wiring.Of(c.Node(from)).Move(t.Context(), s, 0)
			moved <- err
		}()
		<-time.After(2 * time.Minute)
		r.change(func() {
			if len(r.done) < 30 {
				t.Errorf("only %d batches have ended beside the slow one", len(r.done))
			}
		})
		check(t, <-moved)
		r.change(func() {
			if len(r.done) == 100 {
				t.Error("the move has waited until the queue was empty")
			}
		})
		<-time.After(2 * time.Minute)
		r.change(func() {
			if len(r.begun) != 100 || len(r.done) != 100 {
				t.Errorf("%d batches have begun, and %d ended", len(r.begun), len(r.done))
			}
		})
	})
}
