package post

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
)

// HeedHolds makes the Office keep the messages of senders for which held is true. Call Reconsider
// when it may have become false.
func (o *Office) HeedHolds(held func(actor.ID) bool) { o.held = held }

func (o *Office) isHeld(from actor.ID) bool {
	return o.senders[from].held || o.held != nil && o.held(from)
}

// Reconsider looks again at the messages of a sender, or at those of all if from has no key.
func (o *Office) Reconsider(from actor.ID) {
	all := []actor.ID{from}
	if from.Key == "" {
		all = slices.SortedFunc(maps.Keys(o.senders), func(a, b actor.ID) int {
			return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Key, b.Key))
		})
	}
	for _, id := range all {
		if s := o.senders[id]; s != nil {
			o.hold(id, s.held)
		}
	}
}
