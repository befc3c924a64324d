package host

import (
	"bytes"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// After each removal of a range, the next read makes Pebble sort all such removals in its memtable
// again, so each costs more than the one before. The log therefore gets the keys of a small range
// one by one. Only the log does: the event, its limits and the overlay still have the range.

// A small range has at most so many keys and bytes. To write a larger one has cost more than its
// removal will, and a memtable has room for only a few hundred of them.
const (
	smallRangeKeys       = 1024
	smallRangeKeyBytes   = 256 << 10
	smallRangeValueBytes = 4 << 20 // they are read in vain
)

// A listing steps over all removed keys of its range until Pebble has compacted them. So once an
// activation has removed deadKeysMost keys singly, its ranges stay ranges. Each of those takes one
// off the count, so a listing is rare but comes again. Removals of up to deadKeysFree keys do not
// count: a memtable would hold too many ranges in their place.
const deadKeysMost, deadKeysFree = 8192, 32

// smallRanges has the keys of the small ranges that a batch removes. It may be nil.
type smallRanges struct {
	b      *instance
	pos    uint64 // of the object's last batch before the keys were listed
	ranges []shard.Write
	keys   []shard.Write
}

// findRanges returns the writes that remove ranges. They come first in a batch.
func findRanges(ws []shard.Write) []shard.Write {
	n := 0
	for n < len(ws) && ws[n].IsRange() {
		n++
	}
	return ws[:n]
}

// listSmallRanges lists the keys of those ranges that are small. Call it without a lock.
func (b *instance) listSmallRanges(ranges []shard.Write) *smallRanges {
	if len(ranges) == 0 {
		return nil
	}
	if b.deadKeys.Load() > deadKeysMost {
		b.deadKeys.Add(-1)
		return nil
	}
	b.s.mu.Lock()
	small := &smallRanges{b: b, pos: b.s.t.Pos(&b.act)}
	isIncomplete := b.hasUnappliedNested()
	b.s.mu.Unlock()
	if isIncomplete {
		return nil
	}
	for _, w := range ranges {
		if keys, ok := b.listRemovals(w); ok {
			small.ranges, small.keys = append(small.ranges, w), append(small.keys, keys...)
		}
	}
	if n := len(small.keys); n > deadKeysFree {
		b.deadKeys.Add(int32(n))
	}
	return small
}

// listRemovals returns a removal for each submitted key of a range. ok is false if the range is
// large or cannot be read.
func (b *instance) listRemovals(of shard.Write) (ws []shard.Write, ok bool) {
	b.s.mu.Lock()
	unapplied, all := b.s.t.Unapplied(&b.act, of.Key, of.End)
	b.s.mu.Unlock()
	var keyBytes, valueBytes int
	add := func(key, value []byte) bool {
		ws = append(ws, shard.Write{Key: bytes.Clone(key), Delete: true})
		keyBytes, valueBytes = keyBytes+len(key), valueBytes+len(value)
		return len(ws) <= smallRangeKeys && keyBytes <= smallRangeKeyBytes &&
			valueBytes <= smallRangeValueBytes
	}
	for _, w := range unapplied {
		if !w.Delete && !add(w.Key, w.Value) {
			return nil, false
		}
	}
	if all {
		return ws, true
	}
	ok = true
	err := b.s.lease.Scan(of.Key, of.End, false, func(key, value []byte) bool {
		if _, known := slices.BinarySearchFunc(unapplied, key,
			func(w shard.Write, key []byte) int { return bytes.Compare(w.Key, key) }); !known {
			ok = add(key, value)
		}
		return ok
	})
	return ws, ok && err == nil
}

// replaceIn returns ws with keys in place of its small ranges. Call it with the shard's lock held,
// just before the batch is submitted.
//
// ws stays as it is if the object has submitted a batch since the listing: that may have keys which
// the list lacks. So it does if the keys do not fit into the log's entry.
func (x *smallRanges) replaceIn(ws []shard.Write) []shard.Write {
	if x == nil || len(x.ranges) == 0 || x.b.s.t.Pos(&x.b.act) != x.pos {
		return ws
	}
	ranges := findRanges(ws)
	rest := ws[len(ranges):]
	out := make([]shard.Write, 0, len(ws)+len(x.keys))
	for _, w := range ranges {
		if !slices.ContainsFunc(x.ranges, func(small shard.Write) bool {
			return bytes.Equal(small.Key, w.Key) && bytes.Equal(small.End, w.End)
		}) {
			out = append(out, w)
		}
	}
	if len(ranges)-len(out) != len(x.ranges) { // the batch is no longer the one that was listed
		return ws
	}
	rewritten := make(map[string]bool)
	for i := 0; i < len(rest) && len(x.keys) > 0; i++ {
		rewritten[string(rest[i].Key)] = true
	}
	for _, w := range x.keys {
		if !rewritten[string(w.Key)] {
			out = append(out, w)
		}
	}
	if out = append(out, rest...); shard.CheckBatch(out) != nil {
		return ws
	}
	return out
}
