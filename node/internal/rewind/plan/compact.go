package plan

import (
	"bytes"
	"slices"
	"sort"

	"github.com/ringfence/ringfence/store/shard"
)

// The batches of a Copy are an object's history. A rewind writes only what remains of it. Its
// writes become history themselves, so otherwise each rewind would cost twice as much as the last.

const (
	// compactBytes bounds the keys that Compact holds at once. More keys take more passes.
	compactBytes = 32 << 20
	keyOverhead  = 48 // of a key in a map
)

// Remainder is what remains of one batch after all later ones. It has no removals, because a rewind
// begins with an empty object.
type Remainder struct {
	Size int // of the writes that remain

	dropped []uint64 // a bit for each write of the batch
}

func (r *Remainder) has(i int) bool { return r.dropped[i/64]&(1<<(i%64)) == 0 }

// Filter returns the writes of the batch that remain. It modifies batch.
func (r *Remainder) Filter(batch []shard.Write) []shard.Write {
	kept := batch[:0]
	for i, w := range batch {
		if r.has(i) && !w.Delete {
			kept = append(kept, w)
		}
	}
	return kept
}

// Compact returns what remains of each of the n batches of a Copy: the last value of every key that
// is not removed. It may read a batch several times.
func Compact(n int, read func(i int) ([]shard.Write, error)) ([]Remainder, error) {
	return compact(n, read, compactBytes)
}

func compact(n int, read func(int) ([]shard.Write, error), limit int) ([]Remainder, error) {
	c := compaction{read: read, limit: limit, remainders: make([]Remainder, n),
		spans: make([]span, n)}
	for n > 0 {
		var err error
		if n, err = c.pass(n); err != nil {
			return nil, err
		}
	}
	return c.remainders, nil
}

type compaction struct {
	read       func(int) ([]shard.Write, error)
	limit      int
	remainders []Remainder
	spans      []span // of the keys that each batch has left
}

// pass goes backward through the first n batches. It collects their keys until it reaches the
// limit, and drops all earlier writes to those keys. It returns how many batches are uncollected.
func (c *compaction) pass(n int) (left int, _ error) {
	isFirst := n == len(c.remainders)
	later := laterWrites{keys: map[string]struct{}{}}
	for i := n - 1; i >= 0; i-- {
		isFull := later.size >= c.limit
		if isFull {
			left = max(left, i+1)
		}
		// A base snapshot is sorted, so most passes over a large object read little.
		if isFull && !isFirst && !later.span.overlaps(c.spans[i]) {
			continue
		}

		batch, err := c.read(i)
		if err != nil {
			return 0, err
		}
		c.sift(i, batch, &later, isFull)
	}
	return left, nil
}

func (c *compaction) sift(i int, batch []shard.Write, later *laterWrites, isFull bool) {
	r := &c.remainders[i]
	if r.dropped == nil {
		r.dropped = make([]uint64, (len(batch)+63)/64)
	}
	r.Size = 0
	c.spans[i] = span{}

	for j := len(batch) - 1; j >= 0; j-- {
		switch w := &batch[j]; {
		case !r.has(j):
		case w.IsRange():
			later.addRange(w)
			r.dropped[j/64] |= 1 << (j % 64)
		case later.supersedes(w.Key):
			r.dropped[j/64] |= 1 << (j % 64)
		default:
			if isFull {
				c.spans[i].add(w.Key)
			} else {
				later.addKey(w.Key)
			}
			if !w.Delete {
				r.Size += shard.WriteSize(w)
			}
		}
	}
}

// laterWrites is what a pass has collected.
type laterWrites struct {
	ranges []shard.ObjectRange // sorted and disjoint; each deleted facet may add some
	keys   map[string]struct{}
	span   span // of keys
	size   int  // of keys
}

func (l *laterWrites) addRange(w *shard.Write) {
	in := shard.ObjectRange{Start: bytes.Clone(w.Key), End: bytes.Clone(w.End)}
	first := l.findRange(in.Start)
	last := first
	for ; last < len(l.ranges) && bytes.Compare(l.ranges[last].Start, in.End) < 0; last++ {
		old := l.ranges[last]
		if bytes.Compare(old.Start, in.Start) < 0 {
			in.Start = old.Start
		}
		if bytes.Compare(old.End, in.End) > 0 {
			in.End = old.End
		}
	}
	l.ranges = slices.Replace(l.ranges, first, last, in)
}

// findRange returns the index of the first range that ends after key.
func (l *laterWrites) findRange(key []byte) int {
	return sort.Search(len(l.ranges), func(i int) bool {
		return bytes.Compare(key, l.ranges[i].End) < 0
	})
}

func (l *laterWrites) addKey(key []byte) {
	l.keys[string(key)] = struct{}{}
	l.span.add(key)
	l.size += len(key) + keyOverhead
}

func (l *laterWrites) supersedes(key []byte) bool {
	_, isWritten := l.keys[string(key)]
	i := l.findRange(key)
	return isWritten || i < len(l.ranges) && bytes.Compare(l.ranges[i].Start, key) <= 0
}

// span has the least and the greatest of some keys. Both are nil if there are none.
type span struct{ least, greatest []byte }

func (s *span) add(key []byte) {
	if s.least == nil || bytes.Compare(key, s.least) < 0 {
		s.least = append(s.least[:0], key...)
	}
	if bytes.Compare(key, s.greatest) > 0 {
		s.greatest = append(s.greatest[:0], key...)
	}
}

func (s span) overlaps(o span) bool {
	return bytes.Compare(s.least, o.greatest) <= 0 && bytes.Compare(o.least, s.greatest) <= 0
}
