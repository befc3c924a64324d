package flow

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor/tracing"
)

// A run stays in the trace of its Start, whatever wakes it. If that trace is too deep, the run gets
// a new one: see tracing.Context.Defer.

// formatTrace returns Trace and Deferrals for the record of a run that starts in the event of ctx.
func formatTrace(ctx context.Context) (string, uint8) {
	if c := tracing.From(ctx).Defer(); c != nil {
		return strings.TrimSpace(c.Traceparent() + " " + c.State), c.Deferrals
	}
	return "", 0
}

// joinTrace moves the pass of ctx into the run's trace.
func (r *run) joinTrace(ctx context.Context) {
	parent, state, _ := strings.Cut(r.head.Trace, " ")
	if c := tracing.Parse(parent, state); c != nil {
		c.Deferrals = r.head.Deferrals
		r.host.Run().JoinTrace(ctx, c)
	}
}

// beginSpan begins the span of an attempt. The span is nil unless it is sampled.
func (f *Flow) beginSpan(ctx context.Context, step string) (context.Context, *tracing.Span) {
	c, span := tracing.Begin(tracing.From(ctx), tracing.Internal)
	if span == nil {
		return ctx, nil
	}
	class := f.ID().Class
	span.Name = class + "." + step
	span.Attrs = []tracing.Attr{{Key: "ringfence.class", Value: class},
		{Key: "ringfence.step", Value: step}}
	return tracing.With(ctx, c), span
}

// describeFailure returns the tracing.Span.Failure of an attempt.
func (o outcome) describeFailure() string {
	switch {
	case o.stack != nil:
		return "panic"
	case o.left:
		return "deadline"
	case o.err != nil:
		return "application"
	}
	return ""
}
