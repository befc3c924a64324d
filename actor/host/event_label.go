package host

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
)

// One event of a flow may take many steps. These methods let it show each as an event of its own,
// and end between two. Package actor/flow declares their interface; the host knows no steps.

// label names a part of an event. It never changes.
type label struct {
	name     string
	failure  *actor.Error
	evidence *tail.Failure // nil unless the failure has any
	offset   time.Duration // from the beginning of the event's code; 0 for the first part
}

// labelled is embedded in the kinds of events that can have labels, so that a run does not grow.
type labelled struct{ current atomic.Pointer[label] }

func (l *labelled) labels() *labelled { return l }

func (r *run) labels() *labelled {
	if k, ok := r.kind.(interface{ labels() *labelled }); ok {
		return k.labels()
	}
	return nil
}

// label returns the current part of r, or nil.
func (r *run) label() *label {
	if l := r.labels(); l != nil {
		return l.current.Load()
	}
	return nil
}

// Label makes tails show the event of ctx under a name, and as failed unless failure is nil. If it
// had another name, what it has done so far gets a record of its own. Only scheduled methods and
// messages can have labels.
func (b *instance) Label(ctx context.Context, name string, failure error) {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || r.labels() == nil {
		return
	}
	next := &label{name: name}
	if failure != nil {
		next.failure = &actor.Error{Code: actor.CodeApp, Outcome: actor.Ran,
			Message: textOf(failure)}
		next.evidence, _ = errors.AsType[*tail.Failure](failure)
		if errors.Is(failure, context.DeadlineExceeded) {
			next.failure.Code = actor.CodeDeadline
		}
	}
	switch last := r.label(); {
	case last == nil:
	case last.name == name && last.evidence == nil: // or a retry would erase the failure
		next.offset = last.offset
	default:
		next.offset = b.s.h.clock() - r.start
		r.reportPart(last, next.offset-last.offset)
	}
	r.labels().current.Store(next)
}

// reportPart is report for a part that ends while its event goes on.
func (r *run) reportPart(part *label, took time.Duration) {
	keep := part.failure != nil || took > slowTime
	if !keep && !r.s.h.tail.On() {
		return
	}
	rec := r.described()
	rec.At, rec.Run = time.Now().Add(-took).UTC(), took.Microseconds()
	if t := r.trace; t != nil {
		rec.Reads, rec.Writes = int(t.reads.Swap(0)), int(t.writes.Swap(0))
		rec.Logs = t.takeLines()
	}
	setOutcome(rec, part.failure)

	if n := r.openNotes(); n != nil && part.failure != nil {
		n.moveLines(rec, r.isRecorded())
	} else if n != nil {
		n.add(rec.Logs...) // a later part may fail
	}
	part.addEvidence(rec)
	r.s.h.tail.Add(rec, keep)
}

// addEvidence may be called on nil.
func (l *label) addEvidence(rec *tail.Record) {
	if l == nil || l.evidence == nil {
		return
	}

	e := l.evidence
	rec.Earlier = append(rec.Earlier, e.Earlier...)
	if e.Stack != "" {
		rec.Logs = append(rec.Logs, tail.Log{At: time.Now().UTC(), Level: "warn",
			Msg: "Uncaught " + e.Message + "\n" + e.Stack, Attrs: map[string]any{}})
	}
}

// trim makes the record of a whole event that of this part, which is its last.
func (l *label) trim(rec *tail.Record) {
	if l != nil && l.offset > 0 {
		rec.At = rec.At.Add(time.Duration(rec.Wait)*time.Microsecond + l.offset)
		rec.Wait, rec.Run = 0, max(rec.Run-l.offset.Microseconds(), 0)
	}
}

// Extend gives the scheduled method of ctx d from now, and its usual time after that.
func (b *instance) Extend(ctx context.Context, d time.Duration) {
	if r, _ := ctx.Value(runKey{}).(*run); r != nil {
		if e, ok := r.kind.(*scheduleEvent); ok && e.limit != nil {
			usual := b.s.h.opts.AlarmTimeout
			e.limit.Reset(min(d, math.MaxInt64-usual) + usual)
		}
	}
}

// A hand-over needs a moment without long events, which overlapping steps would never leave. So no
// step begins in the first seconds of each minute that it waits. It may be waiting for something
// else, so steps go on for the rest of the minute.
const (
	giveWayFor   = 10 * time.Second
	giveWayEvery = time.Minute
	giveWayPause = time.Second
)

// GiveWay reports whether the event of ctx should end before its next step, and how long to pause
// then. first says that it has not taken a step yet.
//
// An event that a rewind waits for ends after one step. So does one on probation: while it goes on,
// each death of its node would count towards its quarantine, whatever the cause.
func (b *instance) GiveWay(ctx context.Context, first bool) (pause time.Duration, yes bool) {
	since := b.s.leaving.Load()
	if since != 0 && (b.s.h.clock()+1-time.Duration(since))%giveWayEvery < giveWayFor {
		return giveWayPause, true
	}
	r, _ := ctx.Value(runKey{}).(*run)
	return 0, !first && (since != 0 || r != nil && r.onProbation || b.s.knownClosed(b.id()))
}
