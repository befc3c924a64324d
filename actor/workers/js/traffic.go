package js

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/traffic"
)

// Traffic returns the counts of events by version. The runtime counts those of objects, and the
// caller of Fetch counts requests.
func (rt *Runtime) Traffic() *traffic.Meter { return &rt.traffic }

// span is an object's event that is not counted yet. Defer its count: an event that resets its
// object never returns, and must count as an error.
type span struct {
	meter        *traffic.Meter
	program      *program.Program
	kind         string // empty: it does not count
	began, ended time.Time
	ok           bool
}

// beginSpan begins the span of a handler of runtime/host.js.
func (rt *Runtime) beginSpan(p *program.Program, handler string) span {
	s := span{meter: &rt.traffic, program: p, began: time.Now()}
	if p.Loaded != nil { // the failures of such a facet are not those of a deployed version
		return s
	}
	switch handler {
	case "method", "plain", "fetch":
		s.kind = traffic.Call
	case "alarm":
		s.kind = traffic.Alarm
	case "socketMessage", "socketClosed":
		s.kind = traffic.Socket
	case "construct":
		s.kind = traffic.Constructor
	}
	return s
}

// noteResult notes the result of a handler. A caller that leaves is not the version's error.
func (s *span) noteResult(ctx context.Context, handler string, result any, err error) {
	if err != nil {
		s.ok = ctx.Err() != nil && errors.Is(err, context.Canceled)
	} else {
		s.ok = handler != "fetch" || readAnswer(result).status < http.StatusInternalServerError
	}
}

// noteWait notes the result of a handler that may have ended a while ago.
func (s *span) noteWait(w *wait) {
	if w.settled() {
		s.ok, s.ended = w.err == nil, w.settledAt
	}
}

// detach moves the duty to count from s to the result.
func (s *span) detach() span {
	rest := *s
	s.kind = ""
	return rest
}

func (s *span) count() {
	if s.kind != "" {
		s.meter.Count(s.program, s.kind, cmp.Or(s.ended, time.Now()).Sub(s.began), !s.ok)
	}
}
