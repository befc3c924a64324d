package replica

import (
	"sort"

	"go.etcd.io/raft/v3"
)

// logIndex has the term and the size of each entry of a log in memory. Raft often asks for terms,
// also for those of old entries when a follower lags, and the index saves a read from disk each
// time. Not safe for concurrent use.
type logIndex struct {
	trunc     uint64 // last index before the log
	truncTerm uint64
	sizes     []uint32  // of the entries from trunc+1 on
	runs      []termRun // ascending; together they cover all entries
	bytes     uint64    // sum of sizes
}

// termRun gives the term of the entries from first up to the next run.
type termRun struct{ first, term uint64 }

func (x *logIndex) first() uint64 { return x.trunc + 1 }
func (x *logIndex) last() uint64  { return x.trunc + uint64(len(x.sizes)) }

func (x *logIndex) lastTerm() uint64 {
	if n := len(x.runs); n > 0 {
		return x.runs[n-1].term
	}
	return x.truncTerm
}

// term returns the term of entry i. The entry before the log has one too.
func (x *logIndex) term(i uint64) (uint64, error) {
	switch {
	case i < x.trunc:
		return 0, raft.ErrCompacted
	case i == x.trunc:
		return x.truncTerm, nil
	case i > x.last():
		return 0, raft.ErrUnavailable
	}
	return x.runs[x.runOf(i)].term, nil
}

// runOf returns the run of entry i, which must be in the log.
func (x *logIndex) runOf(i uint64) int {
	return sort.Search(len(x.runs), func(k int) bool { return x.runs[k].first > i }) - 1
}

// push adds the next entry.
func (x *logIndex) push(term uint64, size uint32) {
	if len(x.runs) == 0 || x.runs[len(x.runs)-1].term != term {
		x.runs = append(x.runs, termRun{x.last() + 1, term})
	}
	x.sizes = append(x.sizes, size)
	x.bytes += uint64(size)
}

// cut removes the entries beginning with from.
func (x *logIndex) cut(from uint64) {
	if from > x.last() {
		return
	}
	keep := from - x.first()
	for _, s := range x.sizes[keep:] {
		x.bytes -= uint64(s)
	}
	x.sizes = x.sizes[:keep]
	for len(x.runs) > 0 && x.runs[len(x.runs)-1].first >= from {
		x.runs = x.runs[:len(x.runs)-1]
	}
}

// compact removes the entries up to upTo, which must be in the log.
func (x *logIndex) compact(upTo uint64) {
	k := x.runOf(upTo)
	term := x.runs[k].term
	drop := upTo - x.trunc
	for _, s := range x.sizes[:drop] {
		x.bytes -= uint64(s)
	}
	x.sizes = append([]uint32(nil), x.sizes[drop:]...)
	x.runs = append([]termRun(nil), x.runs[k:]...)
	x.runs[0].first = upTo + 1
	if len(x.sizes) == 0 || len(x.runs) > 1 && x.runs[1].first == upTo+1 {
		x.runs = x.runs[1:]
	}
	x.trunc, x.truncTerm = upTo, term
}

// reset empties the log. The next entry follows index.
func (x *logIndex) reset(index, term uint64) { *x = logIndex{trunc: index, truncTerm: term} }

// fit returns the end of the longest run of entries from lo, before hi, whose sizes add up to at
// most maxSize. It includes at least one entry.
func (x *logIndex) fit(lo, hi, maxSize uint64) uint64 {
	sum := uint64(0)
	for i := lo; i < hi; i++ {
		sum += uint64(x.sizes[i-x.first()])
		if sum > maxSize && i > lo {
			return i
		}
	}
	return hi
}

// after returns the number and the size of the entries after an index. It adds up the shorter part
// of the log, because the driver asks for every group twice a second.
func (x *logIndex) after(index uint64) (entries, bytes uint64) {
	k := min(max(index, x.trunc), x.last()) - x.trunc
	before, after := x.sizes[:k], x.sizes[k:]
	if len(after) < len(before) {
		return uint64(len(after)), sum(after)
	}
	return uint64(len(after)), x.bytes - sum(before)
}

func sum(sizes []uint32) (n uint64) {
	for _, s := range sizes {
		n += uint64(s)
	}
	return n
}
