package stored

import (
	"cmp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Due counts the work of one class in one shard.
type Due struct {
	Objects int // with work, or with a hold of their own
	// These are overdue. Schedules counts objects.
	Alarms, Schedules, Expiries, Waits int

	Messages              int   // that wait
	AllExpiries, AllWaits int   // overdue or not
	Since                 int64 // of the oldest hold; 0: there is none
}

// dueObject is what the shard's indexes say of one object.
type dueObject struct {
	alarm, schedules, expiry int64
	messages                 int
	paused                   bool
}

// CountDue counts the work within a scope (see work.InScope) by class. With onlyHeld, it counts
// only what resuming the scope would release.
func CountDue(r shard.Reader, scope actor.ID, now int64, onlyHeld bool) (map[string]*Due, error) {
	objects, err := findDue(r, scope)
	if err != nil {
		return nil, err
	}
	all := map[string]*Due{}
	for id, o := range objects {
		hold, err := shard.FindHold(r.Get, id.Class, id.Key)
		if err != nil {
			return nil, err
		}
		if onlyHeld && (!hold.Holds() && !o.paused || hold.Copy && id != scope) {
			continue
		}
		d := cmp.Or(all[id.Class], new(Due))
		all[id.Class] = d
		if hold.Holds() {
			d.Since = min(cmp.Or(d.Since, hold.Since), hold.Since)
		}
		if err := d.addObject(work.Stored(r, id), o, now); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (d *Due) addObject(records work.Object, o dueObject, now int64) error {
	count := func(n *int, at int64) {
		if at != 0 && at <= now {
			*n++
		}
	}
	if o.alarm == alarm.HeldDue {
		b, _, err := records.Get(alarm.RecordKey(records.ID))
		if err != nil {
			return err
		}
		rec, _ := alarm.DecodeRecord(b)
		o.alarm = rec.Scheduled
	}
	d.Objects++
	d.Messages += o.messages
	count(&d.Alarms, o.alarm)
	count(&d.Schedules, o.schedules)
	count(&d.Expiries, o.expiry)
	if o.expiry != 0 {
		d.AllExpiries++
	}
	if o.schedules == 0 {
		return nil
	}
	waits, err := records.ListWaits()
	for _, w := range waits {
		d.AllWaits++
		count(&d.Waits, w.Due)
	}
	return err
}

func findDue(r shard.Reader, scope actor.ID) (map[actor.ID]dueObject, error) {
	objects := map[actor.ID]dueObject{}
	scan := func(start, end []byte) error {
		return r.Scan(start, end, false, func(k, v []byte) bool {
			if id, o := parseDue(k, v); id.Key != "" && work.InScope(scope, id) {
				old := objects[id]
				objects[id] = dueObject{max(old.alarm, o.alarm), max(old.schedules, o.schedules),
					max(old.expiry, o.expiry), old.messages + o.messages, old.paused || o.paused}
			}
			return true
		})
	}
	return objects, cmp.Or(scan(shard.AlarmRange()), scan(shard.PostRange()),
		scan(shard.HoldRange()))
}

// parseDue returns what one key says. The ID has no key if that is nothing.
func parseDue(k, v []byte) (id actor.ID, o dueObject) {
	if at, class, key, part, ok := shard.ParseDueKey(k); ok && !shard.IsSweep(part) {
		id, o.paused = actor.ID{Class: class, Key: key}, at == alarm.HeldDue
		switch part {
		case "":
			o.alarm = at
		case work.PartSchedules:
			o.schedules = at
		case work.PartExpiry:
			o.expiry = at
		}
	} else if post.IsNew(&shard.Write{Key: k}) {
		id.Class, id.Key, _, _ = shard.ParsePostKey(k)
		o.messages = 1
	} else if class, key, ok := shard.ParseHoldKey(k); ok && shard.DecodeHold(v).Holds() {
		id = actor.ID{Class: class, Key: key}
	}
	return id, o
}
