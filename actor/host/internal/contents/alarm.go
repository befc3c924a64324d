package contents

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// runAlarm returns the writes that make the alarm due now, as if the object had set it for now. A
// failing alarm keeps its time and its count of retries.
func (o *Object) runAlarm() ([]shard.Write, error) {
	switch held, err := o.Work.Held(); {
	case err != nil:
		return nil, err
	case o.Closed || o.Importing:
		return nil, o.refuseAlarm("the object is being imported or rewound; let that finish")
	case o.Alarm == nil:
		return nil, o.refuseAlarm("the object has none set; inspect shows an object's alarm")
	case held || o.Alarm.IsHeld():
		return nil, o.refuseAlarm("the object's work is held; resume it first")
	case o.Alarm.Due <= o.Now:
		return nil, o.refuseAlarm("it is already running or due")
	}

	if o.Alarm.IsFailed() {
		return o.Alarm.Revive(o.Now).Set(o.Work.ID, o.Alarm.Due), nil
	}
	next := *o.Alarm
	next.Due = o.Now
	if !next.IsRetry() {
		next.Scheduled = o.Now
	}
	return next.Set(o.Work.ID, o.Alarm.Due), nil
}

// planFailedAlarm runs or drops a failed alarm. Since the operator saw it, the object may have set
// a new alarm, which must neither run early nor be lost.
func (o *Object) planFailedAlarm(ch *Change) (p Plan, err error) {
	switch {
	case o.Alarm == nil || !o.Alarm.IsFailed():
		p.NoFailedAlarm = true
	case ch.DropFailedAlarm:
		p.Writes = alarm.Remove(o.Work.ID, o.Alarm.Due)
	default:
		p.Writes, err = o.runAlarm()
	}
	return p, err
}

func (o *Object) refuseAlarm(cause string) error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun, Object: o.Work.ID,
		Message: "cannot run the alarm: " + cause}
}
