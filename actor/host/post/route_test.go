package post

import (
	"slices"
	"testing"
	"time"
)

// countLooks returns after how many calls of MarkSlow a neighbour's message leaves, or 10. It comes
// behind 600 messages that are never answered.
func countLooks(senders int, class string, room int) (looks int) {
	m := newModel(1)
	for i := range 600 {
		m.send(object("S", i%senders), object("R", i))
	}
	m.applyAll()
	m.dispatch()
	sent := m.send(object(class, -1), object("R", -1))
	for m.applyAll(); looks < 10; looks++ {
		m.dispatch()
		if slices.ContainsFunc(m.flying, func(f flight) bool { return f.Ref == sent.ref }) {
			break
		}
		m.office.MarkSlow(room - m.office.Slow())
	}
	return looks
}

func TestSlowReceiversHoldUpNoOtherSender(t *testing.T) {
	for _, c := range []struct {
		senders    int
		class      string
		room, want int
	}{{1, "S", 0, 0}, {10, "S", 0, 0}, {600, "T", 0, 0}, {600, "S", 1000, 2}, {600, "S", 100, 10}} {
		if got := countLooks(c.senders, c.class, c.room); got != c.want {
			t.Errorf("%+v: it leaves after %d looks", c, got)
		}
	}
}

func TestClassesTakeTurnsAtOneReceiver(t *testing.T) {
	m := newModel(1)
	for i := range 100 {
		m.send(object("S", i), object("R", 0))
	}
	m.applyAll()
	m.dispatch()
	other := m.send(object("T", 0), object("R", 0))
	m.applyAll()
	for range maxFlyingReceiver + 2 {
		m.dispatch()
		if len(m.flying) != maxFlyingReceiver {
			t.Fatalf("%d deliveries at once", len(m.flying))
		}
		m.land(0, false)
	}
	if !other.ran {
		t.Error("the message of the other class still waits")
	}
}

// Lines are parked, dropped and marked as slow at random.
func TestCrowdedOfficeForgetsNoLine(t *testing.T) {
	for seed := range uint64(4) {
		m := newModel(seed)
		for range 1500 {
			m.send(object("STU"[m.IntN(3):], m.IntN(2)*m.IntN(200)),
				object("R", m.IntN(2)*m.IntN(2000)))
		}
		m.applyAll()
		for m.dispatch(); len(m.flying) > 0; m.dispatch() {
			i := m.IntN(len(m.flying))
			m.office.Done(&m.flying[i].Delivery)
			m.flying = slices.Delete(m.flying, i, i+1)
			m.submit(m.office.Removal(m.letters[m.IntN(len(m.letters))].ref))
			m.applyAll()
			if m.IntN(50) == 0 {
				m.office.MarkSlow(100)
			}
		}
		o := m.office
		left := o.Len() + len(o.lines) + o.Slow() + len(o.traffic.recent)
		for _, r := range o.traffic.routes {
			left += r.recent + len(r.outlets)
		}
		if left != 0 || o.IsCrowded() {
			t.Errorf("seed %d: %d messages are left, with %+v", seed, o.Len(), o.traffic)
		}
	}
}

func TestBacklogLeavesOutWhatFails(t *testing.T) {
	m := newModel(1)
	now := time.Second
	from := object("S", 0)
	to := object("R", 0)
	m.office.MeasureWaits(func() time.Duration { return now })
	for range 3 {
		m.send(from, to)
		now += time.Second
	}
	m.applyAll()
	m.dispatch()
	if got := m.office.Backlogs()["S"]; got != (Backlog{from, to, 2 * time.Second, 2, 1}) {
		t.Errorf("got %+v", got)
	}
	m.office.Failed(&m.flying[0].Delivery, 1, "no", 0)
	if got := m.office.Backlogs(); len(got) != 0 {
		t.Errorf("after a failure: %+v", got)
	}
}

func TestBusySenderGetsItsTurnAtACrowdedReceiver(t *testing.T) {
	m, crowded, busy := newModel(1), object("R", -1), object("S", -1)
	for i := range fewFlying { // these are never answered
		m.send(busy, object("R", i))
	}
	m.applyAll()
	m.dispatch()
	for i := range 2 * maxFlyingReceiver {
		m.send(object("S", i), crowded)
	}
	m.applyAll()
	m.dispatch()
	sent := m.send(busy, crowded)
	for i := range 4 * maxFlyingReceiver {
		m.send(object("S", 100+i), crowded)
		m.applyAll()
		m.dispatch()
		m.land(fewFlying, false)
	}
	if !sent.ran {
		t.Error("later senders have passed it for good")
	}
}
