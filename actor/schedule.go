package actor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/internal/event"
)

// When says when a schedule runs. [At], [Cron] and [Every] make one.
type When struct {
	at          time.Time
	cron, every bool
	spec, zone  string
}

// At runs a schedule once, at t. A time in the past means now. A constructor may declare it
// with a fixed time: once that has run, declaring the same name and time does nothing.
func At(t time.Time) When { return When{at: t} }

// Cron runs a schedule again and again. spec has five fields: minute, hour, day, month and weekday.
// zone is a name such as "Europe/Berlin", or "" for UTC. The day L is the last of the month.
//
// Runs of one cron never overlap. Missed times become one run, for the latest of them. A local time
// that does not exist runs at the end of the gap. One that exists twice runs the first time, or
// both times if the minute or the hour of spec begins with *.
func Cron(spec, zone string) When { return When{cron: true, spec: spec, zone: zone} }

// Every runs a schedule at intervals of d, which is at least a millisecond. The first run is d
// after the schedule is set. Late or slow runs do not shift later ones. As with [Cron], runs never
// overlap, and missed times become one run.
func Every(d time.Duration) When { return When{every: true, spec: event.EveryPrefix + d.String()} }

// Scheduled describes a schedule.
type Scheduled struct {
	Name, Method string
	LastError    string    // of the last run; empty if that has succeeded
	Next         time.Time // the next run or retry, in UTC
	Tries        int       // failed runs in a row that are retried
}

// Schedule runs a method of this object later, as an event of its own and never early. Like Put, it
// is part of the event's batch. A schedule of the same name is replaced. If that has the same time,
// method and argument, nothing changes, so a constructor may declare a cron. But a method that
// sets its own one-time schedule always gets another run. A cron or interval that replaces one
// which is due takes over that run.
//
// The schedule is removed, or moved to its next time, in the method's last batch. So a method that
// writes in one batch and succeeds takes effect exactly once. Others run at least once. An error
// from [Fail] ends the run. Any other failure is retried without limit, after 1, 2, 4 … seconds and
// at most 5 minutes. If the schedule is changed while its method runs, the change wins.
//
// An unknown method, an argument that does not fit it, a bad cron line or zone, and the 10,001st
// schedule fail with [ErrBadArgument]. The name has 1 to 256 bytes, the argument at most 64 KiB.
func (s *State) Schedule(ctx context.Context, name string, w When, method string, arg any) error {
	var at int64
	if w.cron && strings.HasPrefix(strings.TrimPrefix(w.spec, "@"), event.EveryPrefix) {
		return inEvent(CodeBadArgument, "cannot schedule %.60q: the cron expression %.60q is "+
			"invalid; use actor.Every for an interval", name, w.spec)
	}
	if !w.cron && !w.every {
		var err error
		if at, err = alarmTime(w.at); err != nil {
			return inEvent(CodeBadArgument, "cannot schedule %.60q for %v: want Cron, Every, or "+
				"At with a time between the years 1970 and 10000", name, w.at)
		}
	}
	raw, err := encodeOptional(arg)
	if err != nil {
		return inEvent(CodeBadArgument, "cannot schedule %.60q: the argument cannot be encoded: %v",
			name, err).WithCause(err)
	}
	return s.storage.backend().Schedule(ctx, name, at, w.spec, w.zone, method, raw)
}

// Unschedule removes a schedule, in the event's batch. If there is none of that name, it does
// nothing. It does not stop a method that runs.
func (s *State) Unschedule(ctx context.Context, name string) error {
	return s.storage.backend().Unschedule(ctx, name)
}

// Schedules returns the object's schedules, the earliest first.
func (s *State) Schedules(ctx context.Context) ([]Scheduled, error) {
	return s.storage.backend().Schedules(ctx)
}

// Due returns the time that a scheduled method runs for, in UTC. A retry has the same time as the
// run that has failed. In any other event, Due returns the zero time.
func Due(ctx context.Context) time.Time {
	t, _ := ctx.Value(event.DueKey{}).(time.Time)
	return t
}

// Autostart activates the objects with these keys once, when a cluster first has the class or the
// key is new. So their constructors can declare schedules without a first call. A constructor that
// fails is retried as a schedule is.
func Autostart(keys ...string) ClassOption {
	keys = slices.Clone(keys)
	return func(o *classOptions) {
		all := keys
		if o.Autostart != nil {
			all = slices.Concat(*o.Autostart, keys)
		}
		o.Autostart = &all
	}
}

func checkAutostart(d *definition) (errs []error) {
	if keys := d.Options.Autostart; keys != nil && len(*keys) == 0 {
		return []error{fmt.Errorf("class %s: Autostart needs the key of an object", d.Name)}
	}
	for _, key := range d.Options.AutostartKeys() {
		if err := (ID{d.Name, key}).Validate(); err != nil && validateClass(d.Name) == nil {
			errs = append(errs, fmt.Errorf("class %s: Autostart: %w", d.Name, err))
		}
	}
	return errs
}
