package host

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// unservedMost bounds the unknown classes that an owner remembers of one shard.
const unservedMost = 100

// noteUnserved remembers an entry that has fallen due for a class that the host does not know. One
// for each class is enough: if that one is deleted, the scheduler soon meets the others again.
func (s *ownedShard) noteUnserved(e alarm.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &s.work
	if w.unserved == nil {
		w.unserved = map[string]alarm.Entry{}
	}
	if _, known := w.unserved[e.ID.Class]; known || len(w.unserved) < unservedMost {
		w.unserved[e.ID.Class] = e
	}
}

// Unserved returns objects whose alarms or schedules are due and cannot run, because the host does
// not know their class. It has one object of each such class, sorted by class.
func (h *Host) Unserved() (all []actor.ID) {
	named := map[string]bool{}
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		entries := maps.Clone(s.work.unserved)
		s.mu.Unlock()
		for class, e := range entries {
			id, _ := work.Split(e.ID)
			if named[class] || s.work.holds.isHeld(id) {
				continue
			}
			if _, waits, _ := s.lease.Get(shard.AlarmKey(e.At, class, e.ID.Key)); waits {
				all, named[class] = append(all, id), true
			}
		}
	})
	slices.SortFunc(all, func(a, b actor.ID) int { return cmp.Compare(a.Class, b.Class) })
	return all
}
