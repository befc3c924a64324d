package scheduler

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Refuse returns an error that JavaScript gets with Cloudflare's code before its text.
func Refuse(code, format string, args ...any) error {
	return actor.Fail(code, "(%s) "+format, append([]any{code}, args...)...)
}

// AddEvent queues an event, and reports whether a wait may take it now. A run that has ended
// ignores events.
func (r *Run) AddEvent(kind string, payload actor.Raw, emailChain string,
	now int64) (isAwaited bool, _ error) {
	h := &r.Head
	isAwaited = h.Awaits == kind || h.Awaits == anyType
	switch {
	case h.Over():
		return false, nil
	case len(payload) > MaxValue:
		return false, Refuse("body", "The event exceeds 1 MiB; store it in R2, and send the key")
	case h.Events >= MaxEvents && !isAwaited, h.Events >= 2*MaxEvents,
		h.Bytes+len(payload) > MaxBytes:
		return false, Refuse("instance.too_many_events", "The instance has %d events that no wait "+
			"has taken, and %d MiB of results and events; the limits are 10,000 and 1 GiB",
			h.Events, h.Bytes>>20)
	}
	h.LastEvent, h.Events, h.Bytes = h.LastEvent+1, h.Events+1, h.Bytes+len(payload)
	e := Event{Number: h.LastEvent, Type: kind, Sent: now, Size: len(payload),
		EmailChain: emailChain}
	r.changes = append(r.changes, Change{Put: map[string]any{e.Key(): e,
		formatKey(PayloadKey, e.Number): program.Result{Value: payload}}})
	if r.IsLoaded() {
		r.records.events[kind] = append(r.records.events[kind], e)
	}
	return isAwaited, nil
}

// Pause pauses the run, unless it has ended or rolls back. If a pass is under way, that does it
// when its attempts have ended.
func (r *Run) Pause(isPassing bool, now int64) {
	if h := &r.Head; h.Active() && h.Undo == "" && h.State != journal.Paused {
		h.Pausing = true
		if !isPassing {
			r.completePause(now)
		}
	}
}

func (r *Run) completePause(now int64) {
	r.proceed(nil)
	r.Head.State, r.Head.Pausing, r.Head.Paused = journal.Paused, false, now
}

// Resume ends a pause. As on Cloudflare, its time does not count for sleeps, waits and back-offs.
// Resume needs the steps.
func (r *Run) Resume(now int64) {
	h := &r.Head
	h.Pausing = false
	if h.State != journal.Paused {
		return
	}
	for s := range r.eachStep {
		if s.Due != 0 && !s.IsTime {
			s.Due += max(now-h.Paused, 0)
			r.saveStep(s)
		}
	}
	h.Paused = 0
	r.proceed(nil)
}

// Terminate ends the run at once, or after its rollbacks. With those, it needs the steps.
func (r *Run) Terminate(rollsBack bool, now int64) error {
	switch {
	case r.Head.Over() || r.Head.UndoFailed:
		return Refuse("instance.cannot_terminate",
			"Cannot terminate instance since its on a finite state")
	case !rollsBack:
		r.end(journal.Terminated, now)
	case r.Head.Undo == "":
		r.beginUndo(journal.Terminated,
			program.Result{Name: "Terminated", Message: "Instance terminated during rollback"})
		if s, _ := r.findRollback(len(r.records.steps)); s == nil { // so it needs no code
			r.end(journal.Terminated, now)
		}
	}
	return nil
}
