package work

import (
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/store/shard"
)

// IsDue reports whether a schedule is to run now. It reports false if it cannot tell.
func (o Object) IsDue(name string, now int64) bool {
	if s, _ := o.Schedule(name); s == nil || s.Next() > now {
		return false
	}
	held, err := o.Held()
	return !held && err == nil
}

// IsAlarmDue is like IsDue for the alarm.
func (o Object) IsAlarmDue(now int64) bool {
	raw, _, _ := o.Get(alarm.RecordKey(o.ID))
	if rec, ok := alarm.DecodeRecord(raw); !ok || rec.Due > now {
		return false
	}
	held, err := o.Held()
	return !held && err == nil
}

// RunEarly returns the writes that make a schedule due now, for an operator. A failing schedule is
// retried for the time that has failed. Any other runs for now: a cron then keeps its next time,
// an interval counts from now, and a one-time schedule is used up.
//
// The schedule keeps its When and its Nonce. Otherwise a constructor that declares it would put it
// back before it runs.
func (o Object) RunEarly(name string, now int64) ([]shard.Write, error) {
	const cannot = "cannot run the schedule %.60q: "
	old, err := o.Schedule(name)
	if err != nil {
		return nil, err
	} else if old == nil {
		return nil, o.refuse(cannot+"%v has none of that name; inspect lists its schedules, and "+
			"--alarm runs its alarm", name, o.ID)
	}
	s := *old
	switch held, err := o.Held(); {
	case err != nil:
		return nil, err
	case held || s.Next() == never:
		return nil, o.refuse(cannot+"the object's work is held; resume it first", name)
	case s.Next() <= now:
		return nil, o.refuse(cannot+"it is already running or due", name)
	case s.Failure.Tries > 0:
		s.Failure.Retry = now
		return o.replace(old, &s, false)
	}
	s.For = now
	if s.When.At == 0 && !s.When.IsInterval() {
		times, err := s.When.series(now)
		if err != nil {
			return nil, o.refuse(cannot+"%v", name, err)
		}
		if next, err := o.findNext(times, &s); err != nil {
			return nil, err
		} else if next < old.For { // after a clock that was ahead
			return nil, o.refuse(cannot+"its coming time has run early, and would run again; "+
				"wait until that time has passed", name)
		}
	}
	return o.replace(old, &s, false)
}
