package results

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/internal/seam"
)

// Small is the size up to which a result needs no room.
const Small = seam.SmallResult

// Method identifies a method of a class. Two methods rarely have the same number, and then only
// share an estimate.
type Method uint16

const methods = 1 << 12

var seed = maphash.MakeSeed()

// MethodOf returns the number of a method.
func MethodOf(class, method string) Method {
	return Method(maphash.Comparable(seed, [...]string{class, method}) % methods)
}

// Sizes estimates the next result of each method. It is safe for concurrent use.
type Sizes struct {
	large    atomic.Int32 // how many estimates are not 0
	expected [methods]atomic.Int64
}

// AreSmall reports whether all methods are expected to have small results.
func (s *Sizes) AreSmall() bool { return s.large.Load() == 0 }

// Expected returns the estimate for a method, or 0 if that is small.
func (s *Sizes) Expected(m Method) int64 { return s.expected[m].Load() }

// Note records the size of a result. An estimate rises at once, and falls slowly.
func (s *Sizes) Note(m Method, size int64) {
	old := s.expected[m].Load()
	n := max(size, old-old/8)
	if n <= Small {
		n = 0
	}
	if n == old {
		return
	}

	switch old = s.expected[m].Swap(n); {
	case old == 0 && n != 0:
		s.large.Add(1)
	case old != 0 && n == 0:
		s.large.Add(-1)
	}
}
