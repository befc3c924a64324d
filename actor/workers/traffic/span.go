package traffic

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Span is a sampled span of a Worker. It has no path, because paths hold keys and tokens.
type Span struct {
	span    *tracing.Span
	isHTTP  bool
	senders []*Span // of a batch with several traces
}

func beginSpan(parent *tracing.Context, kind tracing.Kind, p *program.Program) (*tracing.Context,
	*Span) {
	c, span := tracing.Begin(parent, kind)
	if span == nil {
		return c, nil
	}
	s := &Span{span: span}
	s.addAttr("ringfence.worker", p.Worker)
	s.addAttr("ringfence.version", p.Version)
	return c, s
}

func (s *Span) addAttr(key string, value any) {
	s.span.Attrs = append(s.span.Attrs, tracing.Attr{Key: key, Value: value})
}

// setMethod follows OpenTelemetry's conventions, so that visitors cannot invent names of spans.
func (s *Span) setMethod(method string) {
	switch method {
	case "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS":
		s.span.Name = method
	default:
		s.span.Name, method = "HTTP", "_OTHER"
	}
	s.isHTTP = true
	s.addAttr("http.request.method", method)
}

// BeginRequest begins the span of an HTTP request to p.
func BeginRequest(ctx context.Context, p *program.Program, method string) (context.Context, *Span) {
	c, s := beginSpan(tracing.From(ctx), tracing.Server, p)
	if s != nil {
		s.setMethod(method)
		s.span.Name += " " + p.Worker
	}
	return tracing.With(ctx, c), s
}

// BeginCall begins the span of a call to an entrypoint of p.
func BeginCall(ctx context.Context, p *program.Program, method string) (context.Context, *Span) {
	c, s := beginSpan(tracing.From(ctx), tracing.Server, p)
	if s != nil {
		s.span.Name = p.Worker + "." + method
	}
	return tracing.With(ctx, c), s
}

// BeginFetch begins the span of a request that p sends. host may be empty.
func BeginFetch(parent *tracing.Context, p *program.Program, method, host string) (*tracing.Context,
	*Span) {
	c, s := beginSpan(parent, tracing.Client, p)
	if s != nil {
		s.setMethod(method)
		if host != "" {
			s.addAttr("server.address", host)
		}
	}
	return c, s
}

// BeginEvent begins the span of a cron run or a batch. A batch continues the trace of its messages.
// If they have several, none of those may get the work for the others. The batch then stays in the
// trace of ctx, and each sender gets a span that names that trace.
func BeginEvent(ctx context.Context, p *program.Program, e *program.Event) (context.Context,
	*Span) {
	if e.Handler != program.Queue {
		return BeginCall(ctx, p, e.Handler)
	}
	parent, senders := tracing.From(ctx), listSenders(e)
	if len(senders) == 1 {
		parent, senders = senders[0], nil
	}
	c, batch := beginBatch(parent, p, e)
	for _, sender := range senders {
		if _, s := beginBatch(sender, p, e); s != nil {
			s.addAttr("ringfence.batch.trace_id", c.ID())
			if batch == nil {
				batch = s
			} else {
				batch.senders = append(batch.senders, s)
			}
		}
	}
	return tracing.With(ctx, c), batch
}

func beginBatch(parent *tracing.Context, p *program.Program, e *program.Event) (*tracing.Context,
	*Span) {
	c, s := beginSpan(parent, tracing.Consumer, p)
	if s != nil {
		s.span.Name = p.Worker + "." + e.Handler
		s.addAttr("messaging.destination.name", e.Name)
		s.addAttr("messaging.batch.message_count", len(e.Messages))
	}
	return c, s
}

// listSenders returns one context for each trace in a batch.
func listSenders(e *program.Event) (all []*tracing.Context) {
	for _, m := range e.Messages {
		c := tracing.Decode(m.Trace)
		isSame := func(other *tracing.Context) bool { return other.TraceID == c.TraceID }
		if c != nil && !slices.ContainsFunc(all, isSame) {
			all = append(all, c)
		}
	}
	return all
}

// Finish ends s, unless s is nil. status counts only for an HTTP request without an error.
func (s *Span) Finish(status int, err error) {
	if s == nil {
		return
	}
	failure, isClient := "", s.span.Kind == tracing.Client
	switch {
	case errors.Is(err, context.Canceled):
		failure = "canceled"
	case err != nil && isClient:
		failure = "no-response"
	case err != nil:
		failure = "exception"
	case s.isHTTP:
		s.addAttr("http.response.status_code", status)
		if status >= http.StatusInternalServerError || isClient && status >= http.StatusBadRequest {
			failure = strconv.Itoa(status)
		}
	}
	s.span.Finish(failure)
	for _, sender := range s.senders {
		sender.Finish(status, err)
	}
}
