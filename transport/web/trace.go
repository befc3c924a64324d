package web

import (
	"context"
	"net/http"

	"github.com/ringfence/ringfence/actor/tracing"
)

// withTrace puts the trace of r's headers into its context, unless a middleware has set one.
func withTrace(r *http.Request) *http.Request {
	if c := tracing.FromHeader(r.Header); c != nil && tracing.From(r.Context()) == nil {
		return r.WithContext(tracing.With(r.Context(), c))
	}
	return r
}

// beginSpan begins the gateway's span of a call. The span is nil unless it is sampled.
func beginSpan(ctx context.Context, t target) (context.Context, *tracing.Span) {
	if !tracing.Enabled() {
		return ctx, nil
	}
	c, span := tracing.Begin(tracing.From(ctx), tracing.Server)
	if span != nil {
		span.Name = "POST " + t.class + "." + t.method
		span.Attrs = []tracing.Attr{{Key: "http.request.method", Value: http.MethodPost},
			{Key: "ringfence.class", Value: t.class}, {Key: "ringfence.method", Value: t.method}}
	}
	return tracing.With(ctx, c), span
}
