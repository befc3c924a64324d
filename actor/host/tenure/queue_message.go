package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// A sender that is told to come again keeps its place among the messages. At the end of the queue
// it would be refused again, while the few that were served last keep the object to themselves.

// maxPostponed bounds meter.postponed, since a sender may never come again.
const maxPostponed = 16_384

// findPlace returns the place that was kept for ev, or a new one behind all others.
func (t *Tenure) findPlace(o *object, ev *Event) uint32 {
	if ev.Message && o.meter != nil && len(o.meter.postponed) > 0 {
		if place, ok := o.meter.postponed[t.clock.SenderOf(ev)]; ok {
			return place
		}
	}
	o.delivered++
	return o.delivered
}

// keepPlace keeps the place of the refused message ev for its sender. o must have a meter.
func (t *Tenure) keepPlace(o *object, ev *Event) {
	m := o.meter
	if m.postponed == nil || len(m.postponed) >= maxPostponed {
		m.postponed = map[actor.ID]uint32{}
	}
	m.postponed[t.clock.SenderOf(ev)] = ev.place
}

func (ev *Event) isBefore(other *Event) bool { return int32(ev.place-other.place) < 0 }

// takePlace puts ev into its queue.
func (t *Tenure) takePlace(o *object, ev *Event) {
	ev.place = t.findPlace(o, ev)
	if ev.Message && o.meter != nil {
		delete(o.meter.postponed, t.clock.SenderOf(ev))
	}
	q := o.queueOf(ev)
	if !ev.Message || q.last == nil || !ev.isBefore(q.last) {
		q.push(ev)
		return
	}
	link := &q.first
	for !ev.isBefore(*link) {
		link = &(*link).next
	}
	ev.next, *link = *link, ev
}

// makeRoom refuses the last message of a full mailbox, if the place of the message ev is before it.
func (t *Tenure) makeRoom(out []Action, o *object, ev *Event) []Action {
	last := o.messages.last
	if last == nil || last.Free || ev.Free || o.meter == nil || o.takesMessage(ev) {
		return out
	}
	ev.place = t.findPlace(o, ev)
	if !ev.isBefore(last) {
		return out
	}
	o.messages.dequeue(func(other *Event) bool { return other == last })
	return t.turnAway(out, o, last, load.TooLate)
}
