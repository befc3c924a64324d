package js

import "github.com/ringfence/ringfence/actor"

// refTable has the objects to which an instance has calls in flight. Most requests call one at a
// time, so they need no map.
type refTable struct {
	firstID actor.ID
	first   *sharedRef // may be nil, even if others has some
	others  map[actor.ID]*sharedRef
}

func (t *refTable) find(id actor.ID) *sharedRef {
	if t.first != nil && t.firstID == id {
		return t.first
	}
	return t.others[id]
}

func (t *refTable) add(id actor.ID, ref *sharedRef) {
	if t.first == nil {
		t.firstID, t.first = id, ref
		return
	}

	if t.others == nil {
		t.others = map[actor.ID]*sharedRef{}
	}
	t.others[id] = ref
}

func (t *refTable) remove(id actor.ID) {
	if t.first != nil && t.firstID == id {
		t.firstID, t.first = actor.ID{}, nil
		return
	}
	delete(t.others, id)
}

func (t *refTable) ids(yield func(actor.ID) bool) {
	if t.first != nil && !yield(t.firstID) {
		return
	}
	for id := range t.others {
		if !yield(id) {
			return
		}
	}
}
