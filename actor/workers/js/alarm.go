package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Alarm implements the alarm handler of package actor.
func (o *object) Alarm(ctx context.Context, info actor.AlarmInfo) error {
	defer o.pin().unpin()
	chain, err := o.chainAt(ctx, info.Scheduled)
	if err != nil {
		return err
	}
	ctx = withAlarmChain(ctx, chain)

	in, err := o.enter(ctx)
	isDue := false
	if err == nil {
		isDue, err = o.host.BeginAlarm(ctx, in.life)
	}
	if isDue {
		o.chain.fired = chain
		var handled any
		handled, err = o.eventOn(ctx, in, "alarm", info.RetryCount, info.IsRetry,
			info.Scheduled.UnixMilli())
		if handled == false && err == nil {
			return seam.ErrNoAlarmHandler
		}
		err = o.endAlarmChain(ctx, err)
		o.noteAlarm(ctx, in, err)
	}
	if t, ok := errors.AsType[*thrown](err); ok {
		return t.failure()
	}
	if e, ok := errors.AsType[*actor.Error](err); ok && errors.Is(e, family.Refusal{}) {
		return o.excuse(*e)
	}
	return err
}

// noteAlarm notes the end of a handler for doctor, unless the system has interrupted it. A handler
// that sets its alarm again before it throws never uses up its retries, so nothing else shows it.
func (o *object) noteAlarm(ctx context.Context, in *instance, err error) {
	var failure string
	if err != nil {
		t, ok := errors.AsType[*thrown](err)
		if !ok || t.isTransient() || ctx.Err() != nil {
			return
		}
		failure = t.Error()
	}
	o.rt.traffic.NoteAlarm(in.iso.version.Program, o.id.Class, o.id.Key, failure)
}

// After an instance's first WebSocket, an alarm that is due at once waits for the client's first
// messages. workerd has read those by then, but ours come one by one through a gateway. Libraries
// recover lost work in such an alarm. If it overtakes the messages that resume the old work, they
// are ignored, and their client waits forever.
const (
	greetingTime = 500 * time.Millisecond
	atOnce       = 10 * time.Millisecond
)

// delayAlarm is Family.DelayAlarm.
func delayAlarm(v any, due time.Time) time.Duration {
	u := &v.(*object).upgrades
	if len(u.open) == 0 && due.After(u.first.Add(atOnce)) {
		return 0
	}
	return time.Until(u.first.Add(greetingTime))
}
