package tenure

import (
	"hash/maphash"

	"github.com/ringfence/ringfence/actor"
)

// objects indexes objects by ID. To avoid storing a second copy of each ID, it maps the hash of the
// key to a chain of objects. Chains rarely hold more than one object, except when different classes
// use the same key.
type objects struct {
	seed   maphash.Seed
	byHash map[uint64]*object
	n      int
}

func newObjects() objects { return objects{seed: maphash.MakeSeed(), byHash: map[uint64]*object{}} }

func (m *objects) find(id actor.ID) *object {
	if m.n == 0 {
		return nil
	}
	o := m.byHash[maphash.String(m.seed, id.Key)]
	for o != nil && o.id != id {
		o = o.same
	}
	return o
}

// add inserts o, whose ID must not be present yet.
func (m *objects) add(o *object) {
	h := maphash.String(m.seed, o.id.Key)
	o.same = m.byHash[h]
	m.byHash[h] = o
	m.n++
}

// remove deletes o if it is present.
func (m *objects) remove(o *object) {
	if m.n == 0 {
		return
	}
	h := maphash.String(m.seed, o.id.Key)
	first := m.byHash[h]
	if first == o {
		if o.same == nil {
			delete(m.byHash, h)
		} else {
			m.byHash[h] = o.same
		}
		o.same = nil
		m.n--
		return
	}
	for p := first; p != nil; p = p.same {
		if p.same == o {
			p.same, o.same = o.same, nil
			m.n--
			return
		}
	}
}

// maxSpare limits how many structs a freeList keeps.
const maxSpare = 256

// freeList keeps structs for reuse.
type freeList[T any] struct{ free []*T }

func (s *freeList[T]) get() *T {
	last := len(s.free) - 1
	if last < 0 {
		return new(T)
	}
	x := s.free[last]
	s.free[last] = nil
	s.free = s.free[:last]
	return x
}

// put adds x to the list. Either the caller or the next user must reset it.
func (s *freeList[T]) put(x *T) {
	if len(s.free) < maxSpare {
		s.free = append(s.free, x)
	}
}
