package host

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// alarm reads the object's alarm as r sees it. A record that cannot be read counts as no alarm.
// A failed alarm is returned too, because a new one must replace it.
func (b *instance) alarm(r *run) (rec alarm.Record, ok bool, _ error) {
	raw, ok, err := b.read(r, alarm.RecordKey(b.id()))
	if err != nil || !ok {
		return rec, false, err
	}
	if rec, ok = alarm.DecodeRecord(raw); !ok {
		b.s.h.log.Error("cannot read an object's alarm; it counts as not set",
			"object", b.id(), "record", raw)
	}
	return rec, ok, nil
}

// SetAlarm implements hosting.Backend.
func (b *instance) SetAlarm(ctx context.Context, at int64) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if err := b.refuseNested("set an alarm"); err != nil {
		return err
	}
	if !r.class.HasAlarm() {
		return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
			Object: b.id(),
			Message: fmt.Sprintf("class %s must have the method Alarm(ctx context.Context, info "+
				"actor.AlarmInfo) error in order to call SetAlarm",
				b.id().Class)}
	}
	old, ok, err := b.alarm(r)
	if err != nil {
		return err
	}
	rec := alarm.NewRecord(at)
	if ok && old == rec && !b.alarmRuns(r) {
		return nil
	}
	return b.add(r, rec.Set(b.id(), old.Due), gated)
}

// Alarm implements hosting.Backend.
func (b *instance) Alarm(ctx context.Context) (int64, bool, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return 0, false, err
	}
	rec, ok, err := b.alarm(r)
	if err != nil || !ok || rec.IsFailed() || b.alarmRuns(r) {
		return 0, false, err
	}
	return rec.Scheduled, true, nil
}

// DeleteAlarm implements hosting.Backend.
func (b *instance) DeleteAlarm(ctx context.Context) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	ws, err := b.clearAlarm(r)
	if err != nil {
		return err
	}
	return b.add(r, ws, gated)
}

// clearAlarm returns the writes that remove the object's alarm. DeleteAll needs them, because the
// range that it removes has none of the alarm's keys.
func (b *instance) clearAlarm(r *run) ([]shard.Write, error) {
	rec, ok, err := b.alarm(r)
	if err != nil || !ok {
		return nil, err
	}
	return alarm.Remove(b.id(), rec.Due), nil
}

// writesAlarm reports whether r has set or deleted the alarm and not yet submitted that.
func (r *run) writesAlarm() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _, own := r.pending.Lookup(alarm.RecordKey(r.Object))
	return own
}

// alarmRuns reports whether the alarm that r sees is the one whose handler runs. To the class that
// one is no longer set, although it is still stored.
func (b *instance) alarmRuns(r *run) bool {
	if r.writesAlarm() {
		return false
	}
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	al := b.s.firing[b.id()]
	if al == nil || !al.begun || al.replaced {
		return false
	}
	return r.class != b.s.h.family || al.life != nil && al.life.Err() == nil
}
