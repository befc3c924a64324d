package scan

import (
	"bytes"
	"math"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// Range is the keys in [Start, End), in the order of a scan.
type Range struct {
	Start, End []byte
	Reverse    bool
}

// IsEmpty reports whether no key can be in r.
func (r Range) IsEmpty() bool { return bytes.Compare(r.Start, r.End) >= 0 }

// Contains reports whether key is in r.
func (r Range) Contains(key []byte) bool {
	return bytes.Compare(r.Start, key) <= 0 && bytes.Compare(key, r.End) < 0
}

// compare orders keys as the scan meets them.
func (r Range) compare(a, b []byte) int {
	if r.Reverse {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// near and far point to the bounds at which the scan begins and ends.
func (r *Range) near() *[]byte {
	if r.Reverse {
		return &r.End
	}
	return &r.Start
}

func (r *Range) far() *[]byte {
	if r.Reverse {
		return &r.Start
	}
	return &r.End
}

// appendBound appends the bound that the scan crosses just before key, or just after it.
func (r Range) appendBound(b, key []byte, after bool) []byte {
	b = append(b, key...)
	if after != r.Reverse {
		b = append(b, 0)
	}
	return b
}

// Demand says how much a scan will probably read. Zero fields set no bound.
type Demand struct {
	Values int
	Bytes  int // of keys and values
	// Whole asks for a single window if possible, and so for the layer as it is at one moment.
	Whole bool
}

// spareWrites is how many deletions a window takes beyond its demand. Each further window costs a
// seek in the layers below.
const spareWrites = 32

func (d Demand) doubled() Demand {
	d.Values = 2 * min(d.Values, math.MaxInt32/4)
	return d
}

// A Window is the next part of a scan, with a layer's writes to it.
type Window struct {
	Range
	Writes []shard.Write // in the order of the scan
	Hides  bool          // the layer has removed the range, so the keys below do not count

	demand        Demand
	values, bytes int  // of Writes
	continues     bool // the scan has had an earlier window
	skipped       bool // a gap lies between the previous window and this one
}

// NewWindow returns an empty window that may cover all of r.
func NewWindow(r Range, d Demand) *Window { return &Window{Range: r, demand: d} }

// Add adds the next write. If that meets the demand, the window ends there, and Add returns false.
func (w *Window) Add(write shard.Write) bool {
	w.Writes = append(w.Writes, write)
	if !write.Delete {
		w.values++
		w.bytes += len(write.Key) + len(write.Value)
	}

	d := w.demand
	if d.Bytes > 0 && w.bytes > d.Bytes ||
		d.Values > 0 && (w.values >= d.Values || len(w.Writes)-spareWrites >= d.Values) {
		*w.far() = w.appendBound(nil, write.Key, true)
		return false
	}
	return true
}

// SetUnsorted gives the window all its writes, whatever the demand. It keeps ws.
func (w *Window) SetUnsorted(ws []shard.Write) {
	slices.SortFunc(ws, func(a, b shard.Write) int { return w.compare(a.Key, b.Key) })
	w.Writes = ws
}

// Cover adds newer writes, which fill adds to a window of their own. They hide those of w.
func (w *Window) Cover(fill func(*Window) error) error {
	newer := NewWindow(w.Range, w.demand)
	if err := fill(newer); err != nil {
		return err
	}

	all := slices.DeleteFunc(append(newer.Writes, w.Writes...),
		func(write shard.Write) bool { return !newer.Contains(write.Key) })
	slices.SortStableFunc(all, func(a, b shard.Write) int { return w.compare(a.Key, b.Key) })
	w.Range = newer.Range
	w.Writes = slices.CompactFunc(all, func(a, b shard.Write) bool {
		return bytes.Equal(a.Key, b.Key)
	})
	return nil
}
