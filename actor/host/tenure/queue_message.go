package tenure

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/load"
)

// A sender whose message is refused keeps its place in the message queue. If it rejoined at the
// back it would be refused again, and the few most recently served senders would monopolize the
// object.

// maxPostponed bounds meter.postponed, since a sender may never retry.
const maxPostponed = 16_384

// findPlace returns the place reserved for ev, or else a new one behind all others.
func (t *Tenure) findPlace(o *object, ev *Event) uint32 {
	if ev.Message && o.meter != nil && len(o.meter.postponed) > 0 {
		if place, ok := o.meter.postponed[t.clock.SenderOf(ev)]; ok {
			return place
		}
	}
	o.delivered++
	return o.delivered
}

// keepPlace reserves the refused message's place for its sender. o must have a meter.
func (t *Tenure) keepPlace(o *object, ev *Event) {
	m := o.meter
	if m.postponed == nil || len(m.postponed) >= maxPostponed {
		m.postponed = map[actor.ID]uint32{}
	}
	m.postponed[t.clock.SenderOf(ev)] = ev.place
}

func (ev *Event) isBefore(other *Event) bool { return int32(ev.place-other.place) < 0 }

// takePlace inserts ev into its queue, at the reserved place if there is one.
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

// makeRoom refuses the last message in a full mailbox if the message ev holds an earlier place.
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
	return t.refuseAccepted(out, o, last, load.TooLate)
}
