package js

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// traceLabel is a trace context as the engine carries it along continuations: its expiry, its
// Deferrals, its traceparent and its tracestate, with spaces between them. It is empty if there is
// no trace. Within a step of a workflow, a second line has the number of the attempt; see also
// alarmAttempt.
//
// Code has the trace of its label, and never that of its step. One event's step may release a lock
// that another event awaits, and one task runs the timers of many events. With the step's trace,
// their calls and logs would appear in a stranger's request.
type traceLabel string

// labelTime ends the trace of an interval or a loop, which would otherwise grow forever.
const labelTime = 15 * time.Minute

func makeLabel(ctx context.Context) traceLabel {
	c := tracing.From(ctx)
	if c == nil {
		return ""
	}
	expiry := strconv.FormatInt(time.Now().Add(labelTime).Unix(), 10)
	return traceLabel(expiry + " " + strconv.Itoa(int(c.Deferrals)) + " " + c.Traceparent() + " " +
		c.State)
}

// withAttempt returns the label for the callback of an attempt. 0 is no attempt.
func (l traceLabel) withAttempt(number int) traceLabel {
	if number == 0 {
		return l
	}
	return l + traceLabel("\n"+strconv.Itoa(number))
}

// attempt returns the number that withAttempt has added, or 0.
func (l traceLabel) attempt() int {
	_, text, _ := strings.Cut(string(l), "\n")
	number, _ := strconv.Atoi(text)
	return number
}

// readTrace returns nil if the label is empty or has expired.
func (l traceLabel) readTrace() *tracing.Context {
	trace, _, _ := strings.Cut(string(l), "\n")
	if trace == "" {
		return nil
	}
	expiry, rest, _ := strings.Cut(trace, " ")
	if at, _ := strconv.ParseInt(expiry, 10, 64); at < time.Now().Unix() {
		return nil
	}
	deferrals, rest, _ := strings.Cut(rest, " ")
	parent, state, _ := strings.Cut(rest, " ")
	c := tracing.Parse(parent, state)
	n, _ := strconv.Atoi(deferrals)
	if c != nil {
		c.Deferrals = uint8(n)
	}
	return c
}

// applyTo replaces the trace of ctx, even if the label has none. Unlike tracing.With, it never
// returns ctx: the result outlasts the event, whose call the host may reuse.
func (l traceLabel) applyTo(ctx context.Context) context.Context {
	return context.WithValue(ctx, tracing.Key{}, l.readTrace())
}

// findLabel returns the label of the running code. Call it with the isolate's lock held.
func (s *step) findLabel() traceLabel {
	if g := s.in.iso.gate; g != nil { // loaded code could name any trace
		return g.label
	}
	return traceLabel(s.in.iso.vm.Label())
}

// findContext returns the step's context with the trace of findLabel.
func (s *step) findContext() context.Context { return s.findLabel().applyTo(s.ctx) }

// traceTransport returns the transport for a request of the running code to a URL.
func (s *step) traceTransport(address string) http.RoundTripper {
	iso, parent := s.in.iso, s.findLabel().readTrace()
	if parent == nil {
		return iso.rt.transport
	}
	server, _, _ := splitURL(address)
	return &tracedTrip{iso: iso, parent: parent, next: iso.rt.transport,
		hidesHost: !strings.HasPrefix(iso.version.redactor.Replace(address), server)}
}

// tracedTrip sends one request of fetch within a trace.
type tracedTrip struct {
	iso       *isolate
	parent    *tracing.Context
	next      http.RoundTripper
	hidesHost bool // the host is part of a secret
}

func (t *tracedTrip) RoundTrip(req *http.Request) (*http.Response, error) {
	host := req.URL.Hostname()
	if t.hidesHost {
		host = ""
	}
	c, span := traffic.BeginFetch(t.parent, t.iso.version.Program, req.Method, host)
	// The code's own headers stay as they are, because it may have signed them.
	if req.Header["Traceparent"] == nil && req.Header["Tracestate"] == nil {
		c.SetHeader(req.Header)
	}
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		span.Finish(0, err)
		return nil, err
	}
	span.Finish(resp.StatusCode, nil)
	return resp, nil
}
