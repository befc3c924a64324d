package actor

import (
	"context"

	"github.com/ringfence/ringfence/actor/tracing"
)

// WithTraceparent returns a context whose calls and messages belong to a trace. traceparent is the
// value of the W3C header of that name. If it is invalid, WithTraceparent returns ctx.
func WithTraceparent(ctx context.Context, traceparent string) context.Context {
	if c := tracing.Parse(traceparent, ""); c != nil {
		return tracing.With(ctx, c)
	}
	return ctx
}

// Traceparent returns the W3C header traceparent for a request that is made with ctx. It is empty
// if ctx belongs to no trace.
func Traceparent(ctx context.Context) string { return tracing.From(ctx).Traceparent() }
