package post

import (
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/ring/util/turns"
)

// This file decides which line is next. Routes take turns, and within a route its senders do.

const (
	// A sender with fewer deliveries under way than fewFlying goes first, and may use spareFlying
	// places beyond maxFlying. Otherwise it would wait until a slow delivery of another one ends.
	fewFlying   = 8
	spareFlying = 64
	// A slow delivery counts once more for each slowBytes of its first message.
	slowBytes = 8 << 10
)

// route has the lines from one class to one class.
type route struct {
	recent int // deliveries under way, without the slow ones
	// The outlets with a ready line: those with fewer than fewFlying deliveries, and the others.
	light, heavy turns.Order[*outlet]
	outlets      map[string]*outlet // by the sender's key
}

type routeName struct{ from, to string }

// outlet has one sender's lines of a route.
type outlet struct {
	route         *route
	ready         list.List[line]
	lines, flying int
}

// traffic is the part of an Office that shares its deliveries.
type traffic struct {
	routes map[routeName]*route
	order  turns.Order[*route]
	recent []*line // with a delivery that is not slow, the oldest first
	slow   int     // the sum of line.slow
}

// joinOutlet returns the outlet for a new line.
func (t *traffic) joinOutlet(from, to actor.ID) *outlet {
	name := routeName{from.Class, to.Class}
	r := t.routes[name]
	if r == nil {
		r = &route{outlets: map[string]*outlet{}}
		t.routes[name] = r
	}
	out := r.outlets[from.Key]
	if out == nil {
		out = &outlet{route: r}
		r.outlets[from.Key] = out
	}
	out.lines++
	return out
}

// keptRoutes is how many routes a shard may have before it forgets those that become empty.
const keptRoutes = 16

func (t *traffic) leaveOutlet(l *line) {
	r := l.outlet.route
	if l.outlet.lines--; l.outlet.lines == 0 {
		delete(r.outlets, l.from.Key)
	}
	if len(r.outlets) == 0 && len(t.routes) > keptRoutes {
		delete(t.routes, routeName{l.from.Class, l.to.Class})
	}
}

func (t *traffic) queueLine(l *line) {
	l.queued, l.inOutlet.Value = true, l
	l.outlet.ready.PushBack(&l.inOutlet)
	t.offerOutlet(l.outlet)
}

// offerOutlet lets an outlet wait for a turn, if it has a ready line and room for it.
func (t *traffic) offerOutlet(out *outlet) {
	r := out.route
	switch {
	case out.ready.First == nil || out.flying >= maxFlying:
		return
	case out.flying < fewFlying:
		r.heavy.Remove(out)
		r.light.Add(out, 1)
	default:
		r.heavy.Add(out, 1)
	}
	t.order.Add(out.route, 1)
}

// pickLine takes the line whose turn it is, or returns nil. Offer its outlet again afterwards.
func (t *traffic) pickLine() *line {
	for range t.order.Len() {
		r, _ := t.order.Pop()
		outlets, counted := &r.heavy, r.recent
		if r.light.Len() > 0 {
			outlets, counted = &r.light, r.recent-spareFlying
		}
		var out *outlet
		if turns.HasRoom(counted, len(t.recent), maxFlying) {
			out, _ = outlets.Pop()
		}
		if r.light.Len()+r.heavy.Len() > 0 {
			t.order.Add(r, 1)
		}
		if out != nil {
			l := out.ready.First.Value
			out.ready.Remove(&l.inOutlet)
			return l
		}
	}
	return nil
}

// parkLine lets l wait until a delivery to its receiver ends. The senders' classes take turns.
func (r *receiver) parkLine(l *line) {
	if r.parked == nil {
		r.parked = new(turns.Queue[string, *line])
	}
	r.parked.Push(l.from.Class, l, 1)
}

// unparkLine passes a free place at r on. A line of a busy sender would lose it to any other, so
// the place is kept for that line. It may not be used soon, so only one is kept: behind further
// such lines, the next is queued too.
func (t *traffic) unparkLine(r *receiver) {
	for r.parked != nil && r.parked.Len() > 0 {
		_, l, _ := r.parked.Pop()
		t.queueLine(l)
		if l.outlet.flying < fewFlying {
			return
		}
		if r.expected == nil {
			r.expected = l
			return
		}
	}
}

func (t *traffic) takePlace(l *line) {
	l.outlet.flying++
	l.outlet.route.recent++
	t.recent = append(t.recent, l)
}

// countRivals returns among how many deliveries the bytes of a bundle are divided. Those of other
// routes do not count, or their slow receivers would leave room for only one message.
func (out *outlet) countRivals() int { return out.route.recent }

func (t *traffic) freePlace(l *line) {
	if i := slices.Index(t.recent, l); i >= 0 {
		t.recent = slices.Delete(t.recent, i, i+1)
		l.outlet.route.recent--
	}
	t.slow -= l.slow
	l.slow, l.seen = 0, false
	l.outlet.flying--
	t.offerOutlet(l.outlet)
	t.unparkLine(l.receiver)
}

// IsCrowded reports whether Next has left lines waiting that MarkSlow could help.
func (o *Office) IsCrowded() bool { return !o.paused && o.traffic.order.Len() > 0 }

// MarkSlow frees the places of the deliveries that were under way at its last call too: they only
// wait. They still take memory, so Slow grows by room at most.
func (o *Office) MarkSlow(room int) {
	t := &o.traffic
	t.recent = slices.DeleteFunc(t.recent, func(l *line) bool {
		weight := 1
		if first := l.items.First; first != nil {
			weight += first.Value.weight / slowBytes
		}
		if !l.seen || weight > room {
			l.seen = true
			return false
		}
		l.slow, t.slow, room = weight, t.slow+weight, room-weight
		l.outlet.route.recent--
		return true
	})
}

// Slow returns how many slow deliveries are under way. Large ones count several times.
func (o *Office) Slow() int { return o.traffic.slow }
