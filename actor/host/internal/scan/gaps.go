package scan

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
)

// Costs count deleted keys that a scan has passed, or microseconds.
const (
	leastCost = 64 // a cheaper gap is not worth remembering
	seekCost  = 8  // of continuing a scan behind a gap
)

// The memory of one Gaps, and what a gap needs besides its bounds.
const maxGapBytes, gapOverhead = 32 << 10, 64

// A Gap is a range [Start, End) without keys.
type Gap struct {
	Start, End []byte
	// Cost is what a scan has paid to cross the gap. Each seek that the gap causes is deducted, so
	// a gap that only seemed costly, or that Pebble has compacted since, is forgotten in the end.
	Cost int

	cutStart, cutEnd bool // the bound is that of a later write
}

// Gaps holds the costliest gaps of a view. Its owner must call Cut for every key that appears in
// the view, or listings would miss that key. The zero value is ready.
type Gaps struct {
	sorted []Gap // they do not touch
}

// IsEmpty reports whether no gap is known.
func (s *Gaps) IsEmpty() bool { return len(s.sorted) == 0 }

// endingAfter returns the index of the first gap that ends after key.
func (s *Gaps) endingAfter(key []byte) int {
	return sort.Search(len(s.sorted), func(i int) bool {
		return bytes.Compare(s.sorted[i].End, key) > 0
	})
}

// Add remembers g, and joins it with the gaps that it touches.
func (s *Gaps) Add(g Gap) {
	i := sort.Search(len(s.sorted), func(i int) bool {
		return bytes.Compare(s.sorted[i].End, g.Start) >= 0
	})
	j, known := i, 0
	for ; j < len(s.sorted) && bytes.Compare(s.sorted[j].Start, g.End) <= 0; j++ {
		old := &s.sorted[j]
		hasStart := bytes.Compare(old.Start, g.Start) <= 0
		hasEnd := bytes.Compare(old.End, g.End) >= 0
		if hasStart && hasEnd {
			return
		}
		if hasStart {
			g.Start, g.cutStart = old.Start, old.cutStart
		}
		if hasEnd {
			g.End, g.cutEnd = old.End, old.cutEnd
		}
		known = max(known, old.Cost) // not the sum: both parts of a cut gap have its whole cost
	}

	if g.Cost += known; known == 0 && g.Cost < leastCost {
		return
	}
	if i == j {
		s.makeRoom(g)
		i = s.endingAfter(g.Start)
		j = i
	}
	s.sorted = slices.Replace(s.sorted, i, j, g)
}

// makeRoom forgets the cheapest gaps until g fits.
func (s *Gaps) makeRoom(g Gap) {
	size := g.size()
	for i := range s.sorted {
		size += s.sorted[i].size()
	}

	for size > maxGapBytes && len(s.sorted) > 0 {
		cheapest := slices.MinFunc(s.sorted, func(a, b Gap) int {
			return cmp.Compare(a.Cost, b.Cost)
		})
		i := s.endingAfter(cheapest.Start)
		s.sorted = slices.Delete(s.sorted, i, i+1)
		size -= cheapest.size()
	}
}

func (g *Gap) size() int { return gapOverhead + len(g.Start) + len(g.End) }

// Cut notes that key may exist now. Of a gap that is cut again and again, only the first and the
// last part stay. Otherwise each new key would leave a gap.
func (s *Gaps) Cut(key []byte) {
	i := s.endingAfter(key)
	if i == len(s.sorted) || bytes.Compare(s.sorted[i].Start, key) > 0 {
		return
	}

	next := append(slices.Clip(key), 0)
	before, after := s.sorted[i], s.sorted[i]
	before.End, before.cutEnd = next[:len(key)], true
	after.Start, after.cutStart = next, true
	parts := slices.DeleteFunc([]Gap{before, after}, func(g Gap) bool {
		return g.cutStart && g.cutEnd || bytes.Compare(g.Start, g.End) >= 0
	})
	s.sorted = slices.Replace(s.sorted, i, i+1, parts...)
}

// Narrow makes an empty window begin behind the gap in which it begins, and end at the next gap.
func (s *Gaps) Narrow(w *Window) {
	if s.IsEmpty() || w.demand.Whole {
		return
	}
	if w.continues {
		defer s.dropSpent()
	}

	i, step := s.endingAfter(w.Start), 1
	if w.Reverse {
		step = -1
		i = sort.Search(len(s.sorted), func(i int) bool {
			return bytes.Compare(s.sorted[i].Start, w.End) >= 0
		}) - 1
	}

	for ; 0 <= i && i < len(s.sorted); i += step {
		g := &s.sorted[i]
		r := Range{g.Start, g.End, w.Reverse}
		switch {
		case w.compare(*r.near(), *w.far()) >= 0:
			return
		case w.compare(*r.near(), *w.near()) <= 0:
			w.skipped = true
			*w.near() = *r.far()
			if w.IsEmpty() {
				*w.near() = *w.far()
				return
			}
			if w.continues {
				g.Cost -= seekCost
			}
		default:
			*w.far() = *r.near()
			return
		}
	}
}

func (s *Gaps) dropSpent() {
	s.sorted = slices.DeleteFunc(s.sorted, func(g Gap) bool { return g.Cost <= 0 })
}
