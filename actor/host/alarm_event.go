package host

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	textNoHandler = "Attempted to run a scheduled alarm without a handler, did you remember to " +
		"define an Alarm method?"
	textAlarmTime = "the alarm's handler ran for too long"
)

// alarmEvent is the delivery of an alarm. While it is in ownedShard.firing, the shard's lock guards
// its fields, except those that were set before.
type alarmEvent struct {
	call   Call               // names the object and the handler
	a      *tenure.Activation // the activation on which the alarm fires
	rec    alarm.Record       // the record that the delivery found
	result alarm.Result       // what to tell the schedule if the alarm did not fire
	until  int64              // with result: the alarm must not fire before this time
	limit  *time.Timer        // of the handler's time; only its event uses it
	life   context.Context    // see BeginAlarm; nil before it, and for a Go class
	retried

	orphan   bool // the class has no handler for alarms
	noRetry  bool // the handler wants no retry
	begun    bool // the handler has begun
	replaced bool // a submitted batch has set or deleted the alarm since the handler began
	fate     alarmFate
}

// alarmFate is what becomes of an alarm whose run has failed.
type alarmFate uint8

const (
	alarmReplaced alarmFate = iota
	alarmRetried
	alarmSetAside
	alarmDiscarded // as its handler has asked
)

// execute fires the alarm, unless it was deleted or moved since the index was read.
func (al *alarmEvent) execute(r *run) ending {
	rec, ok, err := instanceOf(r.a).alarm(r)
	switch {
	case err != nil:
		return r.fail(skipped, hosting.Returned(err))
	case !ok, rec.IsFailed(), r.s.work.holds.isHeld(r.Object):
		al.result = alarm.Settled
		return skipped
	case rec.Due > nowMilli():
		al.result, al.until = alarm.Settled, rec.Due
		return skipped
	}
	if d := r.findAlarmDelay(rec); d > 0 {
		al.await(d.Milliseconds() + 1)
		return skipped
	}
	al.rec, al.orphan = rec, !r.class.HasAlarm()
	al.begin(r)
	if al.orphan {
		r.s.h.log.Warn(textNoHandler, "object", r.Object)
		return returned // lastBatch sets it aside
	}
	if e := r.admitCode(rec.Due <= r.s.probation.orphan); e != notEnded {
		al.end(r.s)
		return e
	}
	if e := r.activate(); e == skipped {
		al.end(r.s)
		// The alarm waits for an owner that can run the object.
		if r.res.Err.Code == actor.CodeNewerState {
			r.class.tooOld.Do(func() {
				r.s.h.log.Warn("an alarm cannot fire on this node",
					"effect", "the alarm is kept and retried",
					"error", r.res.Err)
			})
			al.result = alarm.Unknown
		}
		return e
	} else if e != notEnded {
		return e
	}
	return al.fire(r)
}

// findAlarmDelay asks the object's family. The alarm has not begun, so other events can still move
// or delete it.
func (r *run) findAlarmDelay(rec alarm.Record) time.Duration {
	b, f := instanceOf(r.a), r.class.Options().Family
	if f == nil || f.DelayAlarm == nil || !b.constructed() {
		return 0
	}
	return f.DelayAlarm(b.object.Value(), time.UnixMilli(rec.Due))
}

// await makes the schedule try the alarm again after some milliseconds. It has not failed.
func (al *alarmEvent) await(millis int64) {
	al.result, al.until = alarm.Quarantined, nowMilli()+millis
}

// begin adds the alarm to ownedShard.firing, where a reset of its activation finds it.
func (al *alarmEvent) begin(r *run) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.s.t.Broken(&r.Event) == 0 { // otherwise the entry would leak
		al.a = r.a
		r.s.firing[r.Object] = al
	}
}

func (al *alarmEvent) end(s *ownedShard) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.firing[al.call.Object] == al {
		delete(s.firing, al.call.Object)
	}
}

// cancelDue ends the contexts of the alarm handlers and scheduled methods that run, because the
// next owner runs them again. Call it with the lock held.
func (s *ownedShard) cancelDue() {
	s.t.EachRunning(func(ev *tenure.Event) {
		r := ev.Data.(*run)
		if _, isDue := r.kind.(dueKind); isDue {
			go r.cancel() // an event's lock comes before the shard's
		}
	})
}

// fire runs the handler, unless the constructor has deleted the alarm.
func (al *alarmEvent) fire(r *run) ending {
	h, b := r.s.h, r.b
	rec, ok, err := b.alarm(r)
	if err != nil {
		return r.fail(returned, hosting.Returned(err))
	}
	if !ok {
		al.result = alarm.Settled
		return returned // the constructor's writes are kept
	}
	// A constructor that always sets the alarm moves it whenever the alarm wakes the object. The
	// handler must run all the same, or it never would.
	moved := rec != al.rec
	if moved {
		r.warnOfPostponedAlarm("its handler still runs, but each activation moves the alarm: let " +
			"the constructor set it only if State.Storage().Alarm reports none")
	}
	submitted := moved && !r.writesAlarm()
	r.s.mu.Lock()
	al.begun, al.replaced = true, submitted
	r.s.mu.Unlock()
	h.counts.alarmsFired.Add(1)
	al.limit = b.limitTime(textAlarmTime)
	defer al.limit.Stop()
	err = r.class.Fire(r, b.object, actor.AlarmInfo{IsRetry: al.rec.IsRetry(),
		RetryCount: int(al.rec.Failures),
		Scheduled:  time.UnixMilli(al.rec.Scheduled)})
	if errors.Is(err, seam.ErrNoAlarmHandler) {
		al.orphan = true
		err = nil
	}
	r.settle(err, err != nil && al.willRetry(r, err))
	if err != nil {
		al.noRetry = hosting.RefusesAlarmRetry(err)
		return r.fail(returned, hosting.Returned(err))
	}
	return returned
}

func (r *run) warnOfPostponedAlarm(advice string) {
	r.class.movesAlarm.Do(func() {
		r.s.h.log.Warn("a constructor postponed an alarm that was due", "advice", advice,
			"class", r.Object.Class, "object", r.Object)
	})
}

// BeginAlarm comes right before a script's handler, which cannot continue after life. The alarm
// reads as unset only in between. Otherwise a constructor would find none, and set a later one in
// place of that which has yet to run.
//
// If the alarm was moved or deleted since its event began, the handler must not run, as in workerd.
func (b *instance) BeginAlarm(ctx, life context.Context) (isDue bool, _ error) {
	r, err := b.enter(ctx)
	if err != nil {
		return false, err
	}
	al := r.kind.(*alarmEvent)
	rec, ok, err := b.alarm(r)
	if err != nil || !ok {
		return false, err
	}
	if rec != al.rec {
		if rec.Due > nowMilli() {
			r.warnOfPostponedAlarm("its handler runs only at the new time: let the constructor " +
				"call setAlarm only if getAlarm returns null")
		}
		return false, nil
	}

	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	al.life = life
	return true, nil
}

// willRetry reports whether the handler runs again for this alarm after err. It does not if it has
// set or deleted the alarm.
func (al *alarmEvent) willRetry(r *run, err error) bool {
	_, again := al.rec.AfterFailure(afterMilli(), byClass(hosting.Returned(err), r.Object), 0)
	again = again || !r.s.h.opts.isUpgraded()
	return again && !hosting.RefusesAlarmRetry(err) && r.b.alarmRuns(r)
}

// limitTime resets the activation after Options.AlarmTimeout, unless the timer is stopped. An event
// without a caller has no deadline, and could block its object forever.
func (b *instance) limitTime(text string) *time.Timer {
	limit := b.s.h.opts.AlarmTimeout
	return time.AfterFunc(limit, func() {
		b.timeUp(&actor.Error{Code: actor.CodeDeadline, Outcome: actor.Ran, Remote: true,
			Reset: true, Object: b.id(), Message: text + ": more than " + limit.String()}, false)
	})
}

// lastBatch adds the alarm's removal or retry to the event's last batch. In a batch of its own it
// could be lost, and a handler whose writes are durable would run again.
func (al *alarmEvent) lastBatch(r *run, writes []shard.Write) []shard.Write {
	al.fate = alarmReplaced
	r.unconfirmed = false
	if r.s.firing[r.Object] != al || !al.begun && !al.orphan || al.replaced {
		return writes
	}
	key := alarm.RecordKey(r.Object)
	if slices.ContainsFunc(writes, func(w shard.Write) bool { return bytes.Equal(w.Key, key) }) {
		return writes // this event has set or deleted the alarm, and that is kept
	}
	writes = slices.Clip(writes)
	if al.orphan {
		return append(writes, al.setAside(r.s, seam.ErrNoAlarmHandler.Error())...)
	}
	if r.res.Err == nil {
		return append(writes, al.removal()...)
	}
	return append(writes, al.retry(r.s, r.res.Err)...)
}

func (al *alarmEvent) submitted(r *run) {
	if r.s.firing[r.Object] != al {
		return
	}
	delete(r.s.firing, r.Object)
	if al.begun || al.orphan {
		al.result = alarm.Settled
	}
	if al.orphan {
		al.noteFailure(r.s.h, seam.ErrNoAlarmHandler.Error())
	} else if al.begun && r.res.Err != nil {
		al.failed(r.s.h, r.res.Err)
	}
}

// alarmReset is called before the activation is dropped because of err. If an alarm fires on it,
// the alarm has failed. A separate batch must record the failure, because the reset drops what the
// handler had not submitted. Call alarmReset with the lock held.
func (s *ownedShard) alarmReset(out []tenure.Action, a *tenure.Activation,
	err *actor.Error) []tenure.Action {
	al := s.firing[a.Object()]
	if al == nil || al.a != a || a.IsGone() || s.t.IsLost() {
		return out
	}
	delete(s.firing, a.Object())
	if al.replaced {
		al.result = alarm.Settled
		al.failed(s.h, err)
		return out
	}
	al.result = 0
	al.noRetry = al.noRetry || hosting.RefusesAlarmRetry(err)
	ws := al.retry(s, err)
	out, busy := s.commitFor(instanceOf(a), false, out, ws, nil)
	if busy == nil && !s.t.IsLost() {
		out = s.t.Submit(out, a, ws)
		al.result = alarm.Settled
		al.failed(s.h, err)
	}
	return out
}

// retry returns the writes after an alarm has failed with err. If the handler never began, the
// failure does not count. Otherwise a release whose constructor fails would set aside every alarm
// that falls due.
func (al *alarmEvent) retry(s *ownedShard, err *actor.Error) []shard.Write {
	if isReplaced(err, al.call.Object) {
		al.fate = alarmRetried
		next := al.rec.AfterInterruption(nowMilli())
		return next.Set(al.call.Object, al.rec.Due)
	}
	next, again := al.rec.AfterFailure(afterMilli(), al.begun && byClass(err, al.call.Object),
		rand.Float64())
	switch {
	case al.noRetry:
		al.fate = alarmDiscarded
		return al.removal()
	case !again:
		return al.setAside(s, textOf(err))
	}

	al.fate = alarmRetried
	switch {
	case !seam.IsNoSpace(err.Message):
	case s.gaugeSpace() == shard.SpaceShort:
		s.h.reviewer.awaitSpace(s)
	default:
		next = next.PollForSpace(afterMilli())
	}
	return next.Set(al.call.Object, al.rec.Due)
}

// setAside returns the writes that keep an alarm for the operator. While a member could not read
// them, the alarm is retried instead, with growing delays.
func (al *alarmEvent) setAside(s *ownedShard, failure string) []shard.Write {
	if !s.h.opts.isUpgraded() {
		al.fate = alarmRetried
		return al.rec.Postpone(afterMilli(), rand.Float64()).Set(al.call.Object, al.rec.Due)
	}

	al.fate = alarmSetAside
	return al.rec.SetAside(nowMilli(), failure).Set(al.call.Object, al.rec.Due)
}

func (al *alarmEvent) removal() []shard.Write { return alarm.Remove(al.call.Object, al.rec.Due) }

// byClass reports whether the class caused a failure. It did unless the node could not read or
// write for it, or the error says otherwise.
func byClass(err *actor.Error, id actor.ID) bool {
	_, blameless := err.Unwrap().(seam.Blameless)
	return err.Message != textTimeout && !seam.IsNoSpace(err.Message) &&
		!((blameless || err.Code == actor.CodeInternal) && err.Object == id)
}

// failed counts and logs a failure. It must be logged, because no caller gets the error.
func (al *alarmEvent) failed(h *Host, err *actor.Error) {
	if isReplaced(err, al.call.Object) {
		h.log.Info("new code has interrupted an alarm", "object", al.call.Object)
		return
	}
	al.noteFailure(h, err.Message)
}

func (al *alarmEvent) noteFailure(h *Host, failure string) {
	next := "the alarm was replaced or deleted meanwhile"
	h.counts.alarmsFailed.Add(1)
	switch al.fate {
	case alarmRetried:
		h.counts.alarmsRetried.Add(1)
		next = "it is repeated"
	case alarmSetAside:
		h.counts.alarmsDropped.Add(1)
		next = "it is set aside until it is set again, or an operator runs or drops it"
	case alarmDiscarded:
		h.counts.alarmsDropped.Add(1)
		next = "it is discarded, as its handler has asked"
	}
	h.log.Warn("an alarm failed", "effect", next, "object", al.call.Object,
		"retries", al.rec.Failures, "error", failure)
}

// respond notes that the writes of the delivery are durable.
func (al *alarmEvent) respond(r *run, _ *Result) {
	if al.result == 0 {
		al.result = alarm.Failed
	}
	al.done(r, al.result)
}

// refuse notes that the delivery did not begin, or that the token is lost.
func (al *alarmEvent) refuse(r *run, _ tenure.Why, _ actor.Outcome, _ *shard.MovedError) {
	al.done(r, alarm.Refused)
}

func (al *alarmEvent) done(r *run, v alarm.Result) {
	r.s.h.alarmDone(r.s.lease.Shard(), r.s.lease.Token(), r.Object, v, al.until)
}
