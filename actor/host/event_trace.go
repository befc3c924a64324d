package host

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// This file makes the records of package tail. An event has a trace if a tail needs its record when
// it arrives. Other events leave a record only if they fail, log an error or are slow. A sample of
// all events is measured for the node's metrics; their trace may have times only.

// trace collects the times, counts and logs of one event.
type trace struct {
	head          *tail.Record // the fields that are known on arrival; nil if only measured
	measured      bool         // for Options.Measured
	came          time.Time
	reads, writes atomic.Int64
	context       *tracing.Context             // nil: that of the call
	span          atomic.Pointer[tracing.Span] // nil unless it is sampled and unfinished

	mu           sync.Mutex // a reset answers events while they still run
	began, ended time.Time
	lines        tail.Lines
	shown        bool // the event was shown while it ran
}

// slowTime is how long the code of an event may run before its record is kept.
const slowTime = time.Second

// Tail has the records of the host's events.
func (h *Host) Tail() *tail.Hub { return &h.tail }

// clock is the time since the host began. Reading the monotonic clock alone costs half of time.Now.
func (h *Host) clock() time.Duration { return time.Since(h.began) }

// watch gives an arriving event a trace if a tail needs its record.
func (r *run) watch() {
	hub := &r.s.h.tail
	if !hub.On() {
		return
	}
	_, method := r.names()
	r.interest = hub.Interest(r.Object.Class, r.root().Key, method)
	if _, late := r.kind.(*scheduleEvent); late { // its method is not known yet
		r.interest = tail.Recorded
	}
	if r.interest == tail.Recorded {
		r.trace = &trace{head: r.described(), came: time.Now()}
	}
}

// One event in measuredShare is measured. Reading the clock for all would cost more than some of
// them take.
const measuredShare = 32

// measure decides whether the event is measured.
func (r *run) measure() {
	if r.s.h.opts.Measured == nil || rand.Uint32()%measuredShare != 0 {
		return
	}
	if r.trace == nil {
		r.trace = &trace{came: time.Now()}
	}
	r.trace.measured = true
}

// report passes the times of an event that ran to Options.Measured.
func (t *trace) report(h *Host) {
	now := time.Now()
	t.mu.Lock()
	came, began, ended := t.came, t.began, t.ended
	t.mu.Unlock()
	if !ended.IsZero() {
		h.opts.Measured(began.Sub(came), ended.Sub(began), now.Sub(ended))
	}
}

func (r *run) codeBegins() {
	r.start = r.s.h.clock()
	if t := r.trace; t != nil {
		t.mu.Lock()
		t.began = time.Now()
		t.mu.Unlock()
	}
}

func (r *run) codeEnded() {
	r.took.Store(int64(r.s.h.clock() - r.start))
	if t := r.trace; t != nil {
		t.mu.Lock()
		t.ended = time.Now()
		t.mu.Unlock()
	}
}

func (r *run) wrote(ws []shard.Write) {
	if r.trace == nil {
		return
	}
	for i := range ws {
		if shard.IsObjectKey(ws[i].Key) {
			r.trace.writes.Add(1)
		}
	}
}

func (r *run) noteReads(n int) {
	if r.trace != nil {
		r.trace.reads.Add(int64(n))
	}
}

// report tells metrics and tails that an event has ended, with err as its reply. Call it before the
// reply is sent: after that the call may be reused.
func (r *run) report(err *actor.Error) {
	took, t := time.Duration(r.took.Load()), r.trace
	part, keep := r.label(), err != nil || took > slowTime
	if part != nil {
		err = cmp.Or(err, part.failure)
		keep = err != nil || took-part.offset > slowTime
	}
	notes := r.closeNotes()
	failed := notes.hasFailed()
	if t == nil && !keep && !failed && r.interest == tail.Unwatched || isDetour(err) {
		return
	}
	if !failed && r.silent(err) {
		return
	}
	if t != nil && t.measured {
		t.report(r.s.h)
	}
	if t != nil {
		r.finishSpan(err)
	}
	var rec *tail.Record
	switch {
	case r.interest == tail.Recorded:
		rec = t.record(time.Now())
		rec.Kind, rec.Method = r.names()
		rec.Trace = r.findContext().ID()
	case keep || failed:
		rec = r.described()
		rec.At, rec.Run = time.Now().Add(-took).UTC(), took.Microseconds()
	case r.interest == tail.Counted && !r.isScriptTask():
		_, method := r.names()
		r.s.h.tail.Skip(r.Object.Class, r.root().Key, method)
		return
	default:
		return
	}
	part.trim(rec)
	rec.Schedule = r.scheduleName()
	setOutcome(rec, r.nameFacetIn(err))
	notes.addTo(rec, r.isRecorded())
	part.addEvidence(rec)
	keep = keep || notes != nil && notes.uncaught.Load() != nil
	if keep || len(rec.Logs) > 0 || !r.isScriptTask() {
		r.s.h.tail.Add(rec, keep)
	}
}

// isScriptTask reports whether r runs a script's callbacks outside of its events. Each timer and
// each chunk of a stream causes such a task, so it is shown only if it logs, fails or is slow.
func (r *run) isScriptTask() bool { return r.isTask() && r.class == r.s.h.family }

// silent reports whether an event that has ended with err leaves no record, because it was not
// meant to run code of the class.
func (r *run) silent(err *actor.Error) bool {
	if r.class != nil && r.class.reserved {
		return true // the senders of the requests get the errors
	}
	switch k := r.kind.(type) {
	case *chore, *dueChore:
		return true
	case *Call:
		return err == nil && r.class == r.s.h.family && r.class.Options().Family.Quiet(k.Method)
	case *scheduleEvent:
		return k.picked.Load() == nil
	case *messageEvent:
		return err == nil && k.repeated.Load()
	case *socketEvent:
		return err == nil && k.touch.Load()
	}
	return false
}

// record returns the record of an event that is answered now, without its outcome.
func (t *trace) record(now time.Time) *tail.Record {
	rec := *t.head
	rec.At = t.came.UTC()
	rec.Reads, rec.Writes = int(t.reads.Load()), int(t.writes.Load())
	t.mu.Lock()
	defer t.mu.Unlock()
	began, ended := now, now
	if !t.began.IsZero() {
		began, ended = t.began, cmp.Or(t.ended, now)
	}
	rec.Wait = began.Sub(t.came).Microseconds()
	rec.Run = ended.Sub(began).Microseconds()
	rec.Gate = now.Sub(ended).Microseconds()
	rec.Logs = t.lines.Logs()
	return &rec
}

// described returns the fields of a record that are known before the event runs. It copies from the
// call, which may be reused once it is answered.
func (r *run) described() *tail.Record {
	kind, method := r.names()
	chain := chainOf(r.call)
	if e, ok := r.kind.(*messageEvent); ok {
		chain = append(chain, e.env.From.String())
	}
	key, facet := shard.SplitNested(r.Object.Key)
	return &tail.Record{Class: r.Object.Class, Key: key, Facet: facet, Kind: kind, Method: method,
		Token: uint64(r.s.lease.Token()), Chain: chain, Caller: nameOf(r.call.Caller),
		Trace: r.findContext().ID(), Logs: []tail.Log{}}
}

// names returns the event's kind and method as records show them.
func (r *run) names() (kind, method string) {
	if part := r.label(); part != nil {
		return KindFlow, part.name
	}
	switch k := r.kind.(type) {
	case *alarmEvent:
		return "alarm", r.call.Method
	case task:
		return "task", r.call.Method
	case *socketEvent:
		return r.call.Method, k.handler
	case *messageEvent:
		return "message", r.call.Method
	case *startEvent:
		return "autostart", r.call.Method
	case *scheduleEvent:
		if s := k.picked.Load(); s != nil {
			return "schedule", s.Method
		}
		return "schedule", "Schedule"
	}
	return "call", r.call.Method
}

// calledName returns the name under which the event was called, or else the method of its schedule.
func (r *run) calledName() string {
	_, method := r.names()
	return cmp.Or(r.call.Method, method)
}

// reportLong shows events that have run for more than a second, once each, while a tail reads.
func (h *Host) reportLong() {
	if !h.tail.On() {
		return
	}
	var runs []*run
	var contexts []*tracing.Context // read under the lock, while the calls cannot be reused
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.t.EachRunning(func(ev *tenure.Event) {
			if r := ev.Data.(*run); r.isRecorded() {
				runs, contexts = append(runs, r), append(contexts, r.findContext())
			}
		})
	})
	now := time.Now()
	for i, r := range runs {
		t := r.trace
		t.mu.Lock()
		rec := *t.head
		rec.At, rec.Outcome = t.came.UTC(), tail.Running
		rec.Wait, rec.Run = t.began.Sub(t.came).Microseconds(), now.Sub(t.began).Microseconds()
		r.label().trim(&rec)
		long := !t.shown && !t.began.IsZero() && t.ended.IsZero() &&
			rec.Run > slowTime.Microseconds()
		t.shown = t.shown || long
		t.mu.Unlock()
		if long {
			if _, late := r.kind.(*scheduleEvent); late {
				rec.Kind, rec.Method = r.names()
			}
			rec.Schedule, rec.Trace = r.scheduleName(), contexts[i].ID()
			h.tail.Add(&rec, false)
		}
	}
}

// reportUnrun is report for a call that reached no object.
func (h *Host) reportUnrun(c *Call, err *actor.Error) {
	if isDetour(err) {
		return
	}
	rec := &tail.Record{At: time.Now().UTC(), Class: c.Object.Class, Key: c.Object.Key,
		Kind:   "call",
		Method: c.Method, Token: err.Token, Chain: chainOf(c), Caller: nameOf(c.Caller),
		Trace: c.Trace.ID(), Logs: []tail.Log{}}
	if isDelivery(c) {
		describeDelivery(rec, c)
	}
	setOutcome(rec, err)
	h.tail.Add(rec, true)
}

// chainOf returns a copy of the chain, because the call is reused.
func chainOf(c *Call) []string { return append([]string{}, c.Chain...) }

// nameOf names a caller: by its role if it has no name of its own.
func nameOf(p *actor.Principal) string {
	if p == nil {
		return ""
	}
	return cmp.Or(p.Name, p.Role)
}

// isDetour reports whether the call did not run here and its client sends it to another node, which
// then records it.
func isDetour(err *actor.Error) bool {
	return err != nil && err.Outcome == actor.DidNotRun && (err.Code == actor.CodeNotOwner ||
		err.Code == actor.CodeStopping || err.Code == actor.CodeMoved)
}

func setOutcome(rec *tail.Record, err *actor.Error) {
	rec.Outcome, rec.Error = outcomeOf(err)
	if err != nil {
		rec.Code, rec.Retried = err.Code.String(), isRetried(rec.Kind, err)
	}
}

func outcomeOf(err *actor.Error) (outcome string, text *string) {
	if err == nil {
		return tail.OK, nil
	}
	outcome = tail.Failed
	switch err.Code {
	case actor.CodePanic:
		outcome = tail.Panicked
	case actor.CodeMoved, actor.CodeNotOwner, actor.CodeStopping:
		outcome = tail.Moved
	case actor.CodeDeadline, actor.CodeCanceled:
		outcome = tail.Deadline
	case actor.CodeOverloaded:
		outcome = tail.Overloaded
		if errors.Is(err, errClosed) { // or doctor would call it hot
			outcome = tail.Refused
		}
	case actor.CodeInternal:
		outcome = tail.Internal
	default:
		if err.Outcome == actor.DidNotRun && err.Code != actor.CodeConstructor {
			outcome = tail.Refused
		}
	}
	return outcome, new(err.Error())
}

// reportRefused is report for an event that the Tenure refused.
func (r *run) reportRefused(why tenure.Why, o actor.Outcome) {
	switch {
	case o != actor.DidNotRun:
		r.report(&actor.Error{Code: actor.CodeMoved, Outcome: o})
	case why == tenure.WhyCount, why == tenure.WhyBytes, why == tenure.WhyAge,
		why == tenure.WhyRate, why == tenure.WhyLate:
		r.report(&actor.Error{Code: actor.CodeOverloaded, Outcome: o})
	case why == tenure.WhyStuck:
		r.report(lateError(r.Object))
	case why == tenure.WhyCrossed:
		r.report(&actor.Error{Code: actor.CodeCallCycle, Outcome: o})
	}
}
