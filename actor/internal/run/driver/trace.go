package driver

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
)

// A run stays in the trace of its start, whatever wakes it. If that trace is too deep, the run gets
// a new one: see tracing.Context.Defer.

// FormatTrace returns Trace and Deferrals for the record of a run that starts in the event of ctx.
func FormatTrace(ctx context.Context) (string, uint8) {
	if c := tracing.From(ctx).Defer(); c != nil {
		return strings.TrimSpace(c.Traceparent() + " " + c.State), c.Deferrals
	}
	return "", 0
}

// JoinTrace moves the pass of ctx into the run's trace.
func JoinTrace(ctx context.Context, host seam.Flow, head *journal.Run) {
	parent, state, _ := strings.Cut(head.Trace, " ")
	if c := tracing.Parse(parent, state); c != nil {
		c.Deferrals = head.Deferrals
		host.Run().JoinTrace(ctx, c)
	}
}

// BeginSpan begins the span of an attempt. The span is nil unless it is sampled.
func BeginSpan(ctx context.Context, class, step string) (context.Context, *tracing.Span) {
	c, span := tracing.Begin(tracing.From(ctx), tracing.Internal)
	if span == nil {
		return ctx, nil
	}
	span.Name = class + "." + step
	span.Attrs = []tracing.Attr{{Key: "ringfence.class", Value: class},
		{Key: "ringfence.step", Value: step}}
	return tracing.With(ctx, c), span
}
