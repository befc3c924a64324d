package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/node/nodetest"
)

const generations = 40

// looper sends itself a message in each generation.
type looper struct {
	s    *actor.State
	seen chan<- string
}

func (l *looper) Start(ctx context.Context, left int) error {
	l.seen <- tracing.From(ctx).ID()
	if left == 1 {
		return nil
	}
	return l.s.Send(ctx, l.s.ID(), "Start", left-1)
}

// traceGenerations returns the trace ID of each generation of a class's work.
func traceGenerations(t *testing.T, class string) (ids []string) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan string, generations)
		note := func(ctx context.Context) error { seen <- tracing.From(ctx).ID(); return nil }
		var c *nodetest.Cluster
		c = nodetest.Start(t, 1,
			actor.Define("Message", func(_ context.Context, s *actor.State) (*looper, error) {
				return &looper{s, seen}, nil
			}),
			flow.Define("Call", 1, func(f *flow.Flow, left int) error {
				if err := f.Do("note", note); err != nil || left == 1 {
					return err
				}
				return f.Call("next", actor.ID{Class: "Call", Key: fmt.Sprint(left)}, "Start",
					left-1, nil)
			}),
			flow.Define("Step", 1, func(f *flow.Flow, left int) error {
				if err := f.Do("note", note); err != nil || left == 1 {
					return err
				}
				return f.Do("next", func(ctx context.Context) error {
					next := c.Client().Object("Step", fmt.Sprint(left))
					return next.Call(ctx, "Start", left-1, nil)
				})
			}))
		ctx := actor.WithTraceparent(t.Context(), traceparent)
		first := c.Client().Object(class, "first")
		if err := first.Call(ctx, "Start", generations, nil); err != nil {
			t.Fatal(err)
		}
		for range generations {
			ids = append(ids, <-seen)
		}
	})
	return ids
}

func TestTraceOfEndlessWorkEnds(t *testing.T) {
	for _, class := range []string{"Message", "Call", "Step"} {
		if ids := traceGenerations(t, class); ids[5] != traceID || ids[20] != "" {
			t.Errorf("%s: the traces are %q", class, ids)
		}
	}
}

// fullRecorder samples every trace.
type fullRecorder struct{ *spanRecorder }

func (fullRecorder) Sample(*tracing.Context, [16]byte) bool { return true }

func TestTracesOfEndlessWorkNameEachOther(t *testing.T) {
	r := recordSpans(t)
	tracing.Install(fullRecorder{r})
	ids := slices.Compact(traceGenerations(t, "Call"))
	if len(ids) < 4 || len(ids) > 6 {
		t.Fatalf("the traces are %q", ids)
	}
	var links []string
	for _, s := range r.spans {
		for _, a := range s.Attrs {
			links = append(links, fmt.Sprint(s.ID(), a.Key, a.Value))
		}
	}
	for i, id := range ids[1:] {
		if !slices.Contains(links, id+"ringfence.previous_trace_id"+ids[i]) ||
			!slices.Contains(links, ids[i]+"ringfence.next_trace_id"+id) {
			t.Errorf("the traces %s and %s do not name each other", ids[i], id)
		}
	}
}
