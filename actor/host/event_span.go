package host

import (
	"cmp"
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/tracing"
)

// This file gives events their trace context and their spans: see package tracing.

// findContext returns the parent of the calls and messages of r, or nil.
func (r *run) findContext() *tracing.Context {
	if e, ok := r.kind.(*scheduleEvent); ok {
		if c := e.joined.Load(); c != nil {
			return c
		}
	}
	if t := r.trace; t != nil && t.context != nil {
		return t.context
	}
	return r.call.Trace
}

// findCurrentContext is findContext for code that has no ctx. It takes the event that has the turn,
// or otherwise the only one in progress.
func (b *instance) findCurrentContext() *tracing.Context {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	var current *run
	count := 0
	b.act.EachInProgress(func(ev *tenure.Event) {
		r := ev.Data.(*run)
		if count++; count == 1 || !r.isOutside() {
			current = r
		}
	})
	if count == 0 || count > 1 && current.isOutside() {
		return nil
	}
	return current.findContext()
}

// beginSpan begins the span of an arriving event. No other goroutine may know r yet.
func (r *run) beginSpan() {
	if !tracing.Enabled() {
		return
	}
	// An event that leaves no record passes its caller's context on. With a span that is never
	// exported, the trace would fall apart there.
	_, mayJoin := r.kind.(*scheduleEvent)
	if !mayJoin && r.silent(nil) {
		return
	}
	kind := tracing.Internal
	switch r.kind.(type) {
	case *Call, *socketEvent:
		kind = tracing.Server
	case *messageEvent:
		kind = tracing.Consumer
	}
	c, span := tracing.Begin(r.call.Trace, kind)
	if span == nil && !mayJoin {
		r.call.Trace = c
		return
	}
	if r.trace == nil {
		r.trace = &trace{came: time.Now()}
	}
	r.trace.context = c
	r.trace.span.Store(span)
}

// JoinTrace moves the scheduled method of ctx into the trace of parent.
func (flowRun) JoinTrace(ctx context.Context, parent *tracing.Context) {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil {
		return
	}
	if e, ok := r.kind.(*scheduleEvent); ok {
		if r.trace != nil {
			var span *tracing.Span
			parent, span = tracing.Begin(parent, tracing.Internal)
			r.trace.span.Store(span)
		}
		e.joined.Store(parent)
	}
}

// finishSpan exports the span of an event that is answered now, if it has one.
func (r *run) finishSpan(err *actor.Error) {
	t := r.trace
	span := t.span.Swap(nil)
	if span == nil {
		return
	}
	kind, method := r.names()
	if e, ok := r.kind.(*scheduleEvent); ok { // the span covers all steps, not only the last
		method = e.picked.Load().Method
	} else if kind == KindFlow {
		method = r.call.Method
	}
	span.Name, span.Start = r.Object.Class+"."+method, t.came
	span.Attrs = []tracing.Attr{
		{Key: "ringfence.class", Value: r.Object.Class},
		{Key: "ringfence.method", Value: method},
		{Key: "ringfence.kind", Value: kind},
		{Key: "ringfence.node", Value: r.s.h.tail.Node},
		{Key: "ringfence.shard", Value: int(r.s.lease.Shard())},
	}
	t.mu.Lock()
	began, ended, now := t.began, t.ended, time.Now()
	t.mu.Unlock()
	span.AddPhase("queue", t.came, cmp.Or(began, now))
	if !began.IsZero() {
		span.AddPhase("run", began, cmp.Or(ended, now))
	}
	if _, unheard := r.kind.(task); !unheard && !ended.IsZero() {
		span.AddPhase("disk", ended, now)
	}
	failure := ""
	if err != nil {
		failure = err.Code.String()
	}
	span.Finish(failure)
}

// encodeContext returns the post.Message.Trace of a message that is sent with ctx.
func encodeContext(ctx context.Context) string {
	if c := tracing.From(ctx); c != nil {
		return string(c.Defer().Encode())
	}
	return ""
}
