package host

import (
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// fate is what limits and errors have done to an event.
type fate uint8

const (
	limitFailed   fate = iota + 1 // in an Atomic class, or in a transaction that was rolled back
	limitOpen                     // a limit has failed in the transaction that is open
	limitHandled                  // that transaction has committed all the same
	writesDropped                 // by settle, so the event ends with a reset
)

// settle decides what becomes of the unsubmitted writes of a method that has returned err, which
// may be nil. again says that the host will retry it. Call settle before the host adds its own
// records: a receipt or the end of a schedule must be stored even if the method's writes are not.
func (r *run) settle(err error, again bool) (dropped bool) {
	_ = r.commitPostponed() // beforeCommit finds the object broken
	if err == nil && r.class.limited.Load() {
		r.s.recovers(limiting{r}.failingKey())
	}
	if err == nil && r.s.synced.any.Load() {
		r.reviewSyncMark()
	}
	// The object may have a new instance by now, whose events a reset would fail.
	again = again && !isReplaced(err, r.Object)
	return err != nil && !r.s.over.Load() && limiting{r}.settleFailure(err, again)
}

// isReplaced reports whether err says that new code of the object id has interrupted its event. It
// leaves out the errors of other objects, which a method may have passed on.
func isReplaced(err error, id actor.ID) bool {
	e, _ := errors.AsType[*actor.Error](err)
	return e != nil && (e.Object.IsZero() || e.Object == id) && errors.Is(e, seam.Replaced{})
}

func (l limiting) settleFailure(err error, again bool) (dropped bool) {
	r := l.r
	r.lockBatch()
	wrote, limited := !r.pending.IsEmpty(), r.fate == limitFailed || r.fate == limitOpen
	f := limit.Failure{Err: err, Again: again, Atomic: r.class.Options().Atomic,
		Written: wrote || limited || r.box.Load() != nil, Handled: r.fate == limitHandled}
	if x := l.state(); x != nil {
		f.Calls = x.calls
	}
	if dropped = f.Drops(); dropped {
		r.fate = writesDropped
		r.pending.Drain()
	}
	r.mu.Unlock()
	switch {
	case limited, again && (errors.Is(err, actor.ErrBatchTooLarge) ||
		errors.Is(err, actor.ErrStorageFull)):
		l.report(textOf(err), true)
	case again && wrote && !dropped:
		l.warnOfRepeats()
	}
	return dropped
}

// noteFailedCall notes the error of a call that has submitted the event's writes.
func (l limiting) noteFailedCall(err error) {
	e, ok := errors.AsType[*actor.Error](err)
	if x := l.state(); x != nil && ok {
		l.r.mu.Lock()
		defer l.r.mu.Unlock()
		if !slices.Contains(x.calls, e.Code) {
			x.calls = append(x.calls, e.Code)
		}
	}
}

// noteRefusal notes that a limit has failed an operation. Call it with the run's lock held.
func (l limiting) noteRefusal() {
	switch r := l.r; {
	case r.over || r.fate == writesDropped:
	case r.class.Options().Atomic:
		r.fate = limitFailed
	case r.pending.Top != nil:
		r.fate = limitOpen
	}
}

// endTransaction sets the fate if an outermost transaction has ended in which a limit has failed.
// Call it with the run's lock held.
func (l limiting) endTransaction(to fate) {
	if r := l.r; !r.over && r.fate == limitOpen && r.pending.Top == nil {
		r.fate = to
	}
}

// warnOfRepeats logs once for each method that its retries repeat its writes.
func (l limiting) warnOfRepeats() {
	r := l.r
	if r.label() != nil { // a flow does not repeat a step that it has stored
		return
	}
	if _, warned := r.class.repeats.LoadOrStore(r.Object.Class+"."+r.calledName(), true); !warned {
		r.s.h.log.Warn("a method wrote before its error, and is retried",
			"effect", "its writes and messages stay, and each retry repeats them",
			"advice", "unless that is intended, give the class actor.Atomic(), or use a transaction",
			"object", r.Object, "method", r.calledName())
	}
}

func (l limiting) failingKey() failingKey {
	return failingKey{l.r.root(), KindLimit, l.r.calledName()}
}

// limitShown is how long doctor names a limit that has not struck again, unless the method succeeds
// before. It is longer than the pause between two retries.
const limitShown = 10 * time.Minute

// report lets doctor name the method at once. failed says that an attempt has ended.
func (l limiting) report(text string, failed bool) {
	// Full disks have a finding of their own. This one would blame the method, and outlast the cure.
	if seam.IsNoSpace(text) {
		return
	}
	if l.r.isNested() { // its parent gets the error, and may not even trust its code
		return
	}

	s, key, now := l.r.s, l.failingKey(), time.Now()
	l.r.class.limited.Store(true)
	s.mu.Lock()
	f := s.work.failing[key].Failure
	s.mu.Unlock()
	if failed || f.Tries == 0 {
		f = f.After(now.UnixMilli(), text, 0)
		f.Retry = 0 // not known here
	}
	s.fails(key, failing{stuck: true, Failure: f, method: key.name,
		still: func(work.Object) bool { return time.Since(now) < limitShown }})
}

// droppedError returns what the other events in progress get when settle resets their object. The
// method's own error would pass for their result.
func droppedError(id actor.ID) *actor.Error {
	return &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Retryable: true,
		Remote: true, Reset: true, Object: id,
		Message: "the object was reset, because another event has failed and lost its writes"}
}
