package tenure

import (
	"hash/maphash"

	"github.com/ringfence/ringfence/actor"
)

// objects finds objects by ID. To save memory it keeps no second copy of the ID: the map goes from
// a hash of the key to a chain of the objects with that hash. A chain is rarely longer than one,
// except for equal keys in different classes.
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

// add adds an object. find must not have found its ID.
func (m *objects) add(o *object) {
	h := maphash.String(m.seed, o.id.Key)
	o.same = m.byHash[h]
	m.byHash[h] = o
	m.n++
}

// remove removes o, if it is there.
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

// maxSpare is how many free structs of one type are kept for reuse.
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

// put adds a struct to the list. Either the caller or the next user must reset it.
func (s *freeList[T]) put(x *T) {
	if len(s.free) < maxSpare {
		s.free = append(s.free, x)
	}
}
