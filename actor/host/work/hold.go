package work

import (
	"cmp"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// HoldFinder is a Reader that knows the shard's holds. An event's reader must be one: it caches
// values, and holds change outside of the object's mailbox.
type HoldFinder interface {
	FindHold(actor.ID) shard.Hold
}

// InScope reports whether id is within scope, which names an object, only a class, or nothing.
func InScope(scope, id actor.ID) bool {
	return scope.Class == "" || scope.Class == id.Class && (scope.Key == "" || scope.Key == id.Key)
}

// Held reports whether the object's work is held back, by a shard.Hold or by an import that has not
// ended. Its records stay, and its code may change them.
func (o Object) Held() (_ bool, err error) {
	var hold shard.Hold
	if f, ok := o.Reader.(HoldFinder); ok {
		hold = f.FindHold(o.ID)
	} else {
		hold, err = shard.FindHold(o.Get, o.ID.Class, o.ID.Key)
	}
	if hold.Holds() || err != nil {
		return hold.Holds(), err
	}
	return o.Paused()
}

// Resumption is what the end of an object's hold does to its work.
type Resumption struct {
	Writes          []shard.Write
	Expiries, Waits int // that were shifted
}

// PlanResume returns the writes that let the object's work go on, apart from its alarm and the
// record of the hold. They shift limits by the time that was lost until shiftTo, unless that is 0.
func (o Object) PlanResume(hold shard.Hold, shiftTo int64) (p Resumption, _ error) {
	h, errHead := o.head()
	r, errReceipts := o.readReceipts()
	expiry, dormant, err := o.expiry()
	if err = cmp.Or(errHead, errReceipts, err); err != nil {
		return p, err
	}
	switch lost := shiftTo - max(hold.Since, hold.ExpirySet); {
	case expiry == 0 || dormant:
	case lost > 0 && expiry < never:
		if p.Writes, err = o.SetExpiry(min(expiry+lost, never)); err != nil {
			return p, err
		}
		p.Expiries++
	default:
		p.Writes = o.moveEntry(nil, PartExpiry, 0, expiry)
	}
	// The scheduler may have passed the entries, so they are written again.
	p.Writes = o.moveEntry(p.Writes, PartSchedules, 0, h.first)
	p.Writes = o.moveEntry(p.Writes, shard.PartReceipts, 0, r.until)
	if shiftTo <= hold.Since {
		return p, nil
	}
	// Only a pass begins a Wait, so none has begun under the hold. The run's schedule stays: a pass
	// that comes early sets it anew.
	waits, err := o.ListWaits()
	for _, w := range waits {
		write, err := w.moveTo(w.Due + shiftTo - hold.Since)
		if err != nil {
			return p, err
		}
		p.Writes, p.Waits = append(p.Writes, write), p.Waits+1
	}
	return p, err
}

// Wait is the unfinished Wait of a flow's run.
type Wait struct {
	Due    int64
	record shard.Write
}

// ListWaits returns the unfinished Waits if the object is the run of a flow. It knows a run by the
// records of package flow, not by its class. Otherwise a node that lacks the class would end the
// hold without the shift, and the run would time out.
func (o Object) ListWaits() (waits []Wait, _ error) {
	item := func(name string) []byte {
		return append(shard.ObjectPrefix(o.ID.Class, o.ID.Key), name...)
	}
	if _, isRun, err := o.Get(item("flow")); !isRun {
		return nil, err
	}
	if s, err := o.Schedule("wake"); s == nil || s.Method != "Wake" {
		return nil, err
	}
	in := shard.PrefixRange(item("step/"))
	steps, err := o.List(in.Start, in.End, 0)
	for _, w := range steps {
		var step struct {
			Kind string `json:"kind"`
			Due  int64  `json:"due"` // 0 once it is finished
		}
		if actor.Unmarshal(w.Value, &step) == nil && step.Kind == "wait" && step.Due != 0 {
			waits = append(waits, Wait{step.Due, w})
		}
	}
	return waits, err
}

func (w Wait) moveTo(due int64) (shard.Write, error) {
	var fields map[string]actor.Raw
	if err := actor.Unmarshal(w.record.Value, &fields); err != nil {
		return shard.Write{}, fmt.Errorf("cannot read %s: %w", shard.DescribeKey(w.record.Key), err)
	}
	var errDue error
	fields["due"], errDue = actor.Marshal(due)
	value, err := actor.Marshal(fields)
	return put(w.record.Key, value), cmp.Or(errDue, err)
}
