package tracing

// maxDeferrals bounds the messages and runs that follow each other in one trace. Without a bound,
// work that keeps starting its successor would form one endless trace, under the sampling decision
// of its first request. The count travels in the seven free bits of the encoded flags.
const maxDeferrals = 16

// Defer returns the context to store with work that runs later: a message, or a run of a flow. At
// the bound it ends the trace. With a Tracer it then begins another, and each gets a span that
// names the other. Without one it returns nil.
func (c *Context) Defer() *Context {
	if c == nil {
		return nil
	}
	if c.Deferrals < maxDeferrals {
		next := *c.WithEmailChain(c.EmailChain()) // without waitingMark
		next.Deferrals++
		return &next
	}
	next, first := Begin(nil, Internal)
	if next == nil {
		return nil
	}
	_, last := Begin(c, Internal)
	last.finishLink("ringfence.next_trace_id", next)
	first.finishLink("ringfence.previous_trace_id", c)
	return next
}

func (s *Span) finishLink(key string, other *Context) {
	if s != nil {
		s.Name, s.Attrs = "new trace", []Attr{{Key: key, Value: other.ID()}}
		s.Finish("")
	}
}
