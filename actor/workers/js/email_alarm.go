package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/js/internal/compose"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// This file carries the chain of an email through an object's alarm, as compose.Alarm decides. The
// record is written in the alarm's batch, and exists only while the alarm has a chain. It names the
// alarm's time, so it is void once anything else has moved the alarm.

// alarmChain is an activation's part of that.
type alarmChain struct {
	mayBeStored    bool          // it stays set, because a rollback may undo a deletion
	isConstructing bool          // a constructor runs for any caller, and brings no work
	fired          compose.Alarm // whose handler has begun last
}

// alarmAttempt is the attempt in the label of an alarm's handler, which tells it from other events.
const alarmAttempt = 1

// loadAlarmChain looks for the record at the start of an activation.
func (o *object) loadAlarmChain(ctx context.Context) (err error) {
	if o.rt.HasEmailRelay() {
		_, o.chain.mayBeStored, err = o.host.Get(ctx, program.AlarmChainKey)
	}
	return err
}

// storedChain returns the record, or else the zero value.
func (o *object) storedChain(ctx context.Context) (a compose.Alarm, err error) {
	if o.chain.mayBeStored {
		_, err = o.state.Storage().Get(ctx, program.AlarmChainKey, &a)
	}
	return a, err
}

// chainAt returns the alarm that is set for a time.
func (o *object) chainAt(ctx context.Context, at time.Time) (compose.Alarm, error) {
	a, err := o.storedChain(ctx)
	if a.Cause.At != at.UnixMilli() {
		a = compose.Alarm{Cause: compose.Cause{At: at.UnixMilli()}}
	}
	return a, err
}

// pendingChain returns the zero value unless an alarm is set, and its handler is not running.
func (o *object) pendingChain(ctx context.Context) (compose.Alarm, error) {
	at, isSet, err := o.state.Storage().Alarm(ctx)
	if !isSet || err != nil {
		return compose.Alarm{}, err
	}
	return o.chainAt(ctx, at)
}

// saveChain stores or deletes the record. The tools of the previous release would show it as data.
func (o *object) saveChain(ctx context.Context, a compose.Alarm) error {
	check := o.rt.cfg.CheckUpgraded
	if a.Cause.Chain != "" && (check == nil || check() == nil) {
		o.chain.mayBeStored = true
		return o.state.Storage().Put(ctx, program.AlarmChainKey, a)
	}
	if !o.chain.mayBeStored {
		return nil
	}
	_, err := o.host.Delete(ctx, []string{program.AlarmChainKey})
	return err
}

// keepChain stores the record again after deleteAll, if the alarm outlives that.
func (o *object) keepChain(ctx context.Context, deleteAll func() error) error {
	a, err := o.storedChain(ctx)
	if err == nil {
		err = deleteAll()
	}
	if err != nil || a.Cause.At == 0 {
		return err
	}

	if _, isSet, err := o.state.Storage().Alarm(ctx); !isSet || err != nil {
		return err
	}
	return o.saveChain(ctx, a)
}

// findCause returns the cause of an alarm that the running code sets.
func (s *step) findCause(at int64) compose.Cause {
	c := s.findLabel().readTrace()
	if c.EmailChain() != "" {
		c = c.Defer() // or two objects could keep a chain forever, by setting each other's alarms
	}
	if c.EmailChain() == "" {
		return compose.Cause{At: at}
	}
	return compose.NewCause(at, compose.Chain(c.EmailChain()), c.Deferrals)
}

// chainAlarm comes before the running code sets the alarm.
func (s *step) chainAlarm(at int64) error {
	o := s.in.object
	if !o.rt.HasEmailRelay() || !o.chain.mayBeStored && s.findChain() == "" {
		return nil
	}
	pending, err := o.pendingChain(s.ctx)
	if err != nil || o.chain.isConstructing && pending.Cause.At == at {
		return err
	}

	if s.findLabel().attempt() == alarmAttempt {
		return o.saveChain(s.ctx, o.chain.fired.Continue(at, pending))
	}
	if pending.Cause.At == o.chain.fired.Cause.At { // it has failed, perhaps after sending
		pending = compose.Alarm{}
	}
	return o.saveChain(s.ctx, pending.Set(s.findCause(at)))
}

// joinAlarm comes with each write of the running code.
func (s *step) joinAlarm() error {
	o := s.in.object
	if !o.chain.mayBeStored || o.chain.isConstructing || s.findLabel().attempt() == alarmAttempt {
		return nil
	}
	a, err := o.storedChain(s.ctx)
	if joined := a.Join(s.findChain()); joined != a {
		return o.saveChain(s.ctx, joined)
	}
	return err
}

// withAlarmChain returns the context for the event of an alarm, and a constructor that it wakes.
func withAlarmChain(ctx context.Context, a compose.Alarm) context.Context {
	if a.Cause.Chain == "" {
		return ctx
	}

	c := tracing.From(ctx).WithEmailChain(string(a.Cause.Chain))
	c.Deferrals = a.Cause.Deferrals
	return tracing.With(ctx, c)
}

// endAlarmChain takes the error of the alarm's handler, and returns that of its event.
//
// A handler that fails because it would continue a loop is not retried. Each retry would be refused
// too, and repeat the handler's other mail. The alarm that the loop has displaced returns instead.
func (o *object) endAlarmChain(ctx context.Context, failure error) error {
	fired := o.chain.fired
	t, isThrown := errors.AsType[*thrown](failure)
	isRefused := isThrown && fired.Cause.Chain != "" && compose.ExplainFinal(t.Error()) != ""
	if !o.chain.mayBeStored || failure != nil && !isRefused {
		return failure
	}

	next, err := o.pendingChain(ctx)
	if err != nil || next.Cause.At != 0 {
		return err
	}
	if isRefused && fired.Displaced.At != 0 {
		next.Cause = fired.Displaced
		if err := o.state.Storage().SetAlarm(ctx, time.UnixMilli(next.Cause.At)); err != nil {
			return err
		}
	}
	return o.saveChain(ctx, next)
}
