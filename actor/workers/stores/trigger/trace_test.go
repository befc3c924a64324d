package trigger_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestAMessageKeepsItsTraceThroughRetriesAndOtherQueues(t *testing.T) {
	runRig(t, func(r *rig) {
		sender := &tracing.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}}
		r.process.Run = func(ctx context.Context, p *program.Program,
			e *program.Event) (program.Outcome, error) {
			if got := tracing.Decode(e.Messages[0].Trace).ID(); got != sender.ID() {
				r.t.Errorf("in the queue %s, the message has the trace %q", e.Name, got)
			}
			return r.Runtime.Event(ctx, p, e)
		}
		r.deploy(`async queue(batch, env) {
			note(batch.queue)
			if (batch.queue === "jobs") batch.retryAll()
			if (batch.queue === "dead") await env.NEXT.send("b")
		}`, consume("jobs", `"max_retries": 1, "dead_letter_queue": "dead"`), consume("dead", ""),
			consume("next", ""), binding.Binding{Kind: binding.Queue, Name: "NEXT", Target: "next"})
		ctx := tracing.With(r.t.Context(), sender)
		if err := r.Ref("RingfenceQueue/jobs").Call(ctx, "Send", post(0, "a"), nil); err != nil {
			r.t.Fatal(err)
		}
		r.expect(time.Minute, "jobs jobs dead next")
	})
}

func TestTraceOfAConsumerThatSendsToItsOwnQueueEnds(t *testing.T) {
	runRig(t, func(r *rig) {
		var ids []string
		r.process.Run = func(ctx context.Context, p *program.Program,
			e *program.Event) (program.Outcome, error) {
			ids = append(ids, tracing.Decode(e.Messages[0].Trace).ID())
			return r.Runtime.Event(ctx, p, e)
		}
		r.deploy(`async queue(batch, env) {
			globalThis.count = (globalThis.count ?? 0) + 1
			if (count < 20) await env.JOBS.send("again")
			else note("done")
		}`, consume("jobs", `"max_batch_timeout": 0`),
			binding.Binding{Kind: binding.Queue, Name: "JOBS", Target: "jobs"})
		sender := &tracing.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}}
		ctx := tracing.With(r.t.Context(), sender)
		if err := r.Ref("RingfenceQueue/jobs").Call(ctx, "Send", post(0, "a"), nil); err != nil {
			r.t.Fatal(err)
		}
		r.expect(time.Minute, "done")
		if ids[5] != sender.ID() || ids[19] != "" {
			r.t.Errorf("the traces are %q", ids)
		}
	})
}
