package batch

import (
	"bytes"
	"slices"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// Pending holds an event's unsubmitted writes: one write per key, in the order in which the keys
// were first written. The first writes may remove ranges; all others come after them.
type Pending struct {
	Writes  []shard.Write
	index   map[string]int // index of each key in writes; nil while there are few
	bytes   int32
	data    int32
	records int32  // writes of the host's own records
	Sent    uint16 // new messages
	cleared uint8  // writes that remove ranges
	Gates   bool   // some of the writes are confirmed, so replies wait for the batch
	Top     *Mark  // the innermost savepoint; nil outside of transactions
	// Overflow has the keys and pages that were written after Writes was full. They hide those in
	// Writes. It is nil until then.
	Overflow *Overflow
	listing  *listing // nil until the event lists many writes
}

// Mark is a savepoint, to which writes can be undone. While one is open, nothing is cleared, and
// only earlier writes are submitted.
type Mark struct {
	outer       *Mark
	n           int   // len(Pending.Writes) when the mark was made
	bytes, data int32 // those of Pending, likewise
	gates       bool
	isSubmitted bool      // see NoteEarlier
	overflow    *contents // of Pending.Overflow; nil if there was none
	// saved holds the old values of the first n writes, if they were overwritten since. A later
	// Mark may have them instead.
	saved   map[int]shard.Write
	deleted [][]byte // the first keys that were deleted since: see noteWrite
}

const indexFrom = 8

func (p *Pending) Find(key []byte) int {
	if p.index != nil {
		if i, ok := p.index[string(key)]; ok {
			return i
		}
		return -1
	}
	for i := range p.Writes {
		if bytes.Equal(p.Writes[i].Key, key) {
			return i
		}
	}
	return -1
}

// Bytes returns the weight of Writes.
func (p *Pending) Bytes() int { return int(p.bytes) }

// Data returns the share of Bytes that keys and pages have.
func (p *Pending) Data() int { return int(p.data) }

// IsEmpty reports whether the event has no unsubmitted writes.
func (p *Pending) IsEmpty() bool { return len(p.Writes) == 0 && p.Overflow == nil }

// Lookup returns what the event would read under key, unless Overflow has the key. found is false
// if the event has not written there.
func (p *Pending) Lookup(key []byte) (value []byte, present, found bool) {
	if i := p.Find(key); i >= 0 {
		return p.Writes[i].Value, !p.Writes[i].Delete, true
	}
	return nil, false, p.Clears(key)
}

// Clears reports whether the event has removed a range that key is in.
func (p *Pending) Clears(key []byte) bool { return removed(p.Writes[:p.cleared], key) }

func removed(ranges []shard.Write, key []byte) bool {
	return slices.ContainsFunc(ranges, func(w shard.Write) bool { return w.Removes(key) })
}

// Clear puts the removal of ranges before all other writes, and drops those in the ranges. The
// ranges must cover the keys and pages of Overflow.
func (p *Pending) Clear(ranges ...shard.Write) {
	old, before := p.Writes, p.cleared
	*p = Pending{Overflow: p.Overflow.keepMessages()}
	for i := range ranges {
		p.Add(ranges[i])
	}
	retain := func(ws []shard.Write) {
		for i := range ws {
			if !removed(ranges, ws[i].Key) {
				p.Add(ws[i])
			}
		}
	}
	retain(old[:before])
	p.cleared = uint8(len(p.Writes))
	retain(old[before:])
}

// Weight is how many bytes a write counts for the event's limit.
//
// A batch within the limits must pass shard.CheckBatch. That has room for the encoding of
// actor.MaxBatchKeys writes. The host's records do not count as keys, and an event that keeps
// moving its alarm makes any number of them. So their encoding counts as bytes.
func Weight(w *shard.Write) int {
	if isRecord(w) {
		return shard.WriteSize(w)
	}
	return len(w.Key) + len(w.Value) + len(w.End)
}

// isRecord reports whether a write counts as the host's own. The removal of a page does, because a
// database that gives space back removes more pages than a batch may have keys.
func isRecord(w *shard.Write) bool {
	if w.Delete && !w.IsRange() && shard.IsLargePage(w.Key) {
		return true
	}
	return !shard.IsObjectKey(w.Key)
}

func countRecord(w *shard.Write) int32 {
	if isRecord(w) {
		return 1
	}
	return 0
}

// After returns how many keys and bytes there would be with ws added. The host's own records do not
// count as keys. No key may be in ws twice.
func (p *Pending) After(ws []shard.Write) (keys, size int) {
	keys, size = len(p.Writes)-int(p.records), p.Bytes()
	for i := range ws {
		if j := p.Find(ws[i].Key); j >= 0 {
			size -= Weight(&p.Writes[j])
			keys += int(countRecord(&p.Writes[j]) - countRecord(&ws[i]))
		} else if !isRecord(&ws[i]) {
			keys++
		}
		size += Weight(&ws[i])
	}
	return keys, size
}

// IsData reports whether w writes a key or a page of its object.
func IsData(w *shard.Write) bool { return !w.IsRange() && shard.IsObjectKey(w.Key) }

// count adds the weight of w, or takes it away if sign is -1.
func (p *Pending) count(w *shard.Write, sign int) {
	n := int32(sign * Weight(w))
	p.bytes += n
	if IsData(w) {
		p.data += n
	}
}

// Add adds a write to Writes. While there is an Overflow, keys and pages need Spill instead.
func (p *Pending) Add(w shard.Write) {
	p.noteWrite(&w)
	p.count(&w, 1)
	if i := p.Find(w.Key); i >= 0 {
		p.count(&p.Writes[i], -1)
		p.records += countRecord(&w) - countRecord(&p.Writes[i])
		if p.Top != nil {
			p.Top.save(i, p.Writes[i])
		}
		p.Writes[i] = w
		return
	}
	p.Writes = append(p.Writes, w)
	if isRecord(&w) {
		p.records++
		if post.IsNew(&w) {
			p.Sent++
		}
	}
	switch {
	case p.index != nil:
		p.index[string(w.Key)] = len(p.Writes) - 1
	case len(p.Writes) > indexFrom:
		p.index = make(map[string]int, 4*indexFrom)
		for i := range p.Writes {
			p.index[string(p.Writes[i].Key)] = i
		}
	}
}

// Mark makes a savepoint.
func (p *Pending) Mark() *Mark {
	m := &Mark{outer: p.Top, n: len(p.Writes), bytes: p.bytes, data: p.data, gates: p.Gates}
	if p.Overflow != nil {
		m.overflow = p.Overflow.clone()
	}
	p.Top = m
	return m
}

// IsOpen reports whether a savepoint is neither released nor undone.
func (p *Pending) IsOpen(m *Mark) bool {
	open := p.Top
	for open != nil && open != m {
		open = open.outer
	}
	return open != nil
}

// save remembers write i as it was when m was made.
func (m *Mark) save(i int, w shard.Write) {
	if _, ok := m.saved[i]; ok || i >= m.n {
		return
	}
	if m.saved == nil {
		m.saved = make(map[int]shard.Write)
	}
	m.saved[i] = w
}

// Release closes the innermost savepoint. Its writes then belong to the one around it.
func (p *Pending) Release() {
	m := p.Top
	p.Top = m.outer
	if p.Top != nil {
		for i, w := range m.saved {
			p.Top.save(i, w)
		}
		p.Top.noteDeleted(m.deleted...)
	}
}

// Undo closes the open savepoint m and those within it, and undoes the writes made since.
func (p *Pending) Undo(m *Mark) {
	for ; p.Top != m.outer; p.Top = p.Top.outer {
		p.noteUndo()
		for k, w := range p.Top.saved {
			p.records += countRecord(&w) - countRecord(&p.Writes[k])
			p.Writes[k] = w
		}
	}

	p.bytes, p.Gates = m.bytes, m.gates
	p.data = m.data
	if m.overflow == nil {
		p.Overflow = nil
	} else {
		p.Overflow.contents = *m.overflow
	}
	for k := m.n; k < len(p.Writes); k++ {
		if isRecord(&p.Writes[k]) {
			p.records--
		}
		if post.IsNew(&p.Writes[k]) {
			p.Sent--
		}
		delete(p.index, string(p.Writes[k].Key))
	}
	clear(p.Writes[m.n:])
	p.Writes = p.Writes[:m.n]
}

// Rollback undoes the writes of transactions that have not ended.
func (p *Pending) Rollback() {
	for p.Top != nil {
		p.Undo(p.Top)
	}
}

// Stores reports whether the event stores a value in the object's storage, or a versioned record.
func (p *Pending) Stores() bool {
	if p.Overflow != nil && p.Overflow.stores {
		return true
	}
	return slices.ContainsFunc(p.Writes, func(w shard.Write) bool {
		return !w.Delete && (shard.IsObjectKey(w.Key) || shard.IsRecord(w.Key, shard.Versioned))
	})
}

// Drain returns Writes and empties Pending, which drops an Overflow. No transaction may be open.
func (p *Pending) Drain() []shard.Write {
	ws := p.Writes
	*p = Pending{}
	return ws
}
