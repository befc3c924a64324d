package host

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
)

// Kinds of Backlog, besides KindMessage.
const (
	KindDue  = "due"  // alarms, schedules, passes of flows, expiries
	KindStep = "step" // runs that wait for their class's limit of concurrent steps
)

// Backlog is work of one class that could begin on this node, and waits for its turn. Work that is
// held, is in quarantine or waits for a retry does not count.
type Backlog struct {
	Class   string // of messages: that of the sender
	Kind    string
	Late    time.Duration // how long the oldest has waited
	Object  actor.ID      // the oldest; of messages: its sender
	To      actor.ID      // the receiver of that message
	Waiting int           // at least so many
	Running int
	Limit   int // with KindStep
}

// Backlogs returns the backlogs of h by class and kind. It takes each shard's lock for a moment.
func (h *Host) Backlogs() []Backlog {
	var all backlogs
	limited := map[string]bool{}
	for l := range h.eachLimiter {
		if b := l.describe(); b.Waiting > 0 {
			all.add(b)
			limited[b.Class] = b.Kind == KindStep
		}
	}
	h.alarmMu.Lock()
	due := h.alarms.Backlogs(nowMilli())
	h.alarmMu.Unlock()
	for _, d := range due {
		id, part := work.Split(d.Oldest)
		b := Backlog{Class: id.Class, Kind: KindDue, Object: id, Waiting: d.Waiting,
			Running: d.Running, Late: time.Duration(d.Late) * time.Millisecond}
		if limited[id.Class] && part == work.PartSchedules { // behind the runs that wait in memory
			b.Kind, b.Running = KindStep, 0
		}
		all.add(b)
	}
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.work.office == nil {
			return
		}
		for class, m := range s.work.office.Backlogs() {
			all.add(Backlog{Class: class, Kind: KindMessage, Late: m.Late, Object: m.From, To: m.To,
				Waiting: m.Waiting, Running: m.Flying})
		}
	})
	return slices.DeleteFunc(all, func(b Backlog) bool { return b.Late == 0 })
}

// backlogs is sorted by class and kind.
type backlogs []Backlog

func (all *backlogs) add(b Backlog) {
	i, found := slices.BinarySearchFunc(*all, b, func(a, b Backlog) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Kind, b.Kind))
	})
	if !found {
		*all = slices.Insert(*all, i, b)
		return
	}
	sum := &(*all)[i]
	sum.Waiting += b.Waiting
	sum.Running += b.Running
	if b.Late > sum.Late {
		sum.Late, sum.Object, sum.To = b.Late, b.Object, b.To
	}
}
