package host

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// An object whose constructor fails serves nobody. Its callers see that, but operators do not, and
// an alarm has no caller. So the host reports such objects as failing work.

// constructorTries is how many failures in a row, of one object or of one class, are no accident.
const constructorTries = 3

// noteConstructor notes how a constructor has ended. Call it without any lock.
func (r *run) noteConstructor(err *actor.Error) {
	if r.isNested() { // its parent gets the error, and may have expected it
		return
	}

	key, counts := failingKey{id: r.Object, kind: KindConstructor}, &r.class.constructors
	if err == nil {
		if counts.hasFailed.Load() {
			counts.inARow.Store(0)
			r.s.recovers(key)
		}
		return
	}
	// A name from actor.Fail is an answer to the caller, such as the refusal of an unknown key.
	_, isAlarm := r.kind.(*alarmEvent)
	if r.s.over.Load() || !byClass(err, r.Object) || errors.Is(err, actor.ErrUnknownClass) ||
		errors.Is(err, seam.Blameless{}) || retry.IsResult(err.Unwrap()) && !isAlarm {
		return
	}

	now := time.Now()
	r.s.mu.Lock()
	f := r.s.work.failing[key].Failure
	r.s.mu.Unlock()
	f = f.After(now.UnixMilli(), textOf(err), 0)
	f.Retry = 0 // not known here

	counts.hasFailed.Store(true)
	counts.inARow.Add(1)
	persists := f.Tries >= constructorTries || err.Code == actor.CodeNewerState
	r.s.fails(key, failing{code: err.Code, stuck: true, Failure: f,
		isShown: func() bool { return persists || counts.inARow.Load() >= constructorTries },
		still:   func(o work.Object) bool { return time.Since(now) < limitShown || awaitsRetry(o) }})
}

// omitReportedConstructors leaves out those whose error is already that of other failing work.
func omitReportedConstructors(all []Failing) []Failing {
	reported := map[actor.ID]bool{}
	for _, f := range all {
		if f.Kind != KindConstructor && f.Kind != KindLimit {
			reported[cmp.Or(f.To, f.Object)] = true
		}
	}
	return slices.DeleteFunc(all, func(f Failing) bool {
		return f.Kind == KindConstructor && reported[f.Object]
	})
}

// constructorCounts are those of a class.
type constructorCounts struct {
	hasFailed atomic.Bool // ever, so that other classes need no lock after a success
	inARow    atomic.Int32
}

// awaitsRetry reports whether an object may have an alarm that is being retried.
func awaitsRetry(o work.Object) bool {
	raw, _, err := o.Get(alarm.RecordKey(o.ID))
	rec, ok := alarm.DecodeRecord(raw)
	return ok && rec.IsRetry() && !rec.IsFailed() || err != nil
}

// NoteConstructor is for a family, whose objects run their own constructors later. thrown is the
// text of the exception, or empty after a success.
func (b *instance) NoteConstructor(ctx context.Context, thrown string) {
	r, _ := ctx.Value(runKey{}).(*run)
	switch {
	case r == nil:
	case thrown == "":
		r.noteConstructor(nil)
	default:
		r.noteConstructor(constructorError(r.Object, "the constructor of ", errors.New(thrown)))
	}
}
