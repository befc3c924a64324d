package host

import (
	"bytes"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// pending holds an event's unsubmitted writes: one write per key, in the order in which the keys
// were first written. The first writes may remove ranges; all others come after them.
type pending struct {
	writes  []shard.Write
	index   map[string]int // index of each key in writes; nil while there are few
	bytes   int
	records int32   // writes of the host's own records
	cleared uint8   // writes that remove ranges
	gates   bool    // some of the writes are confirmed, so replies wait for the batch
	marks   []*mark // savepoints, outermost first
}

// mark is a savepoint, to which writes can be undone. While one is open, nothing is submitted or
// cleared.
type mark struct {
	n, bytes int  // len(pending.writes) and pending.bytes when the mark was made
	gates    bool // pending.gates when the mark was made
	// saved holds the old values of the first n writes, if they were overwritten since. A later
	// mark may have them instead.
	saved map[int]shard.Write
}

const indexFrom = 8

func (p *pending) find(key []byte) int {
	if p.index != nil {
		if i, ok := p.index[string(key)]; ok {
			return i
		}
		return -1
	}
	for i := range p.writes {
		if bytes.Equal(p.writes[i].Key, key) {
			return i
		}
	}
	return -1
}

// lookup returns what the event would read under key. found is false if the event has not written
// there.
func (p *pending) lookup(key []byte) (value []byte, present, found bool) {
	if i := p.find(key); i >= 0 {
		return p.writes[i].Value, !p.writes[i].Delete, true
	}
	return nil, false, p.clears(key)
}

// clears reports whether the event has removed a range that key is in.
func (p *pending) clears(key []byte) bool { return removed(p.writes[:p.cleared], key) }

func removed(ranges []shard.Write, key []byte) bool {
	return slices.ContainsFunc(ranges, func(w shard.Write) bool { return w.Removes(key) })
}

// clear puts the removal of ranges before all other writes, and drops those in the ranges.
func (p *pending) clear(ranges ...shard.Write) {
	old, before := p.writes, p.cleared
	*p = pending{}
	for i := range ranges {
		p.add(ranges[i])
	}
	keep := func(ws []shard.Write) {
		for i := range ws {
			if !removed(ranges, ws[i].Key) {
				p.add(ws[i])
			}
		}
	}
	keep(old[:before])
	p.cleared = uint8(len(p.writes))
	keep(old[before:])
}

// weight is how many bytes a write counts for the event's limit.
//
// A batch within the limits must pass shard.CheckBatch. That has room for the encoding of
// actor.MaxBatchKeys writes. The host's records do not count as keys, and an event that keeps
// moving its alarm makes any number of them. So their encoding counts as bytes.
func weight(w *shard.Write) int {
	if isRecord(w) {
		return shard.WriteSize(w)
	}
	return len(w.Key) + len(w.Value) + len(w.End)
}

func isRecord(w *shard.Write) bool { return !shard.IsObjectKey(w.Key) }

// after returns how many keys and bytes there would be with ws added. The host's own records do not
// count as keys. No key may be in ws twice.
func (p *pending) after(ws []shard.Write) (keys, size int) {
	keys, size = len(p.writes)-int(p.records), p.bytes
	for i := range ws {
		if j := p.find(ws[i].Key); j >= 0 {
			size -= weight(&p.writes[j])
		} else if !isRecord(&ws[i]) {
			keys++
		}
		size += weight(&ws[i])
	}
	return keys, size
}

func (p *pending) add(w shard.Write) {
	p.bytes += weight(&w)
	if i := p.find(w.Key); i >= 0 {
		p.bytes -= weight(&p.writes[i])
		if len(p.marks) > 0 {
			p.marks[len(p.marks)-1].save(i, p.writes[i])
		}
		p.writes[i] = w
		return
	}
	p.writes = append(p.writes, w)
	if isRecord(&w) {
		p.records++
	}
	switch {
	case p.index != nil:
		p.index[string(w.Key)] = len(p.writes) - 1
	case len(p.writes) > indexFrom:
		p.index = make(map[string]int, 4*indexFrom)
		for i := range p.writes {
			p.index[string(p.writes[i].Key)] = i
		}
	}
}

// mark makes a savepoint.
func (p *pending) mark() *mark {
	m := &mark{n: len(p.writes), bytes: p.bytes, gates: p.gates}
	p.marks = append(p.marks, m)
	return m
}

// save remembers write i as it was when m was made.
func (m *mark) save(i int, w shard.Write) {
	if _, ok := m.saved[i]; ok || i >= m.n {
		return
	}
	if m.saved == nil {
		m.saved = make(map[int]shard.Write)
	}
	m.saved[i] = w
}

// keep closes the innermost savepoint. Its writes then belong to the one around it.
func (p *pending) keep() {
	last := len(p.marks) - 1
	m := p.marks[last]
	if p.marks = p.marks[:last]; last > 0 {
		for i, w := range m.saved {
			p.marks[last-1].save(i, w)
		}
	}
}

// undo closes savepoint i and those within it, and undoes what was written since.
func (p *pending) undo(i int) {
	for j := len(p.marks) - 1; j >= i; j-- {
		for k, w := range p.marks[j].saved {
			p.writes[k] = w
		}
	}
	m := p.marks[i]
	p.marks, p.bytes, p.gates = p.marks[:i], m.bytes, m.gates
	for k := m.n; k < len(p.writes); k++ {
		if isRecord(&p.writes[k]) {
			p.records--
		}
		delete(p.index, string(p.writes[k].Key))
	}
	clear(p.writes[m.n:])
	p.writes = p.writes[:m.n]
}

// rollback undoes the writes of transactions that have not ended.
func (p *pending) rollback() {
	if len(p.marks) > 0 {
		p.undo(0)
	}
}

// stores reports whether the event stores a value in the object's storage, or one under the key
// record.
func (p *pending) stores(record []byte) bool {
	return slices.ContainsFunc(p.writes, func(w shard.Write) bool {
		return !w.Delete && (shard.IsObjectKey(w.Key) || bytes.Equal(w.Key, record))
	})
}

// drain returns the writes and empties pending. No transaction may be open.
func (p *pending) drain() []shard.Write {
	ws := p.writes
	*p = pending{}
	return ws
}

// over merges the writes of p to keys in [start, end) into base, which is sorted. The result is
// sorted too, and writes of p win.
func (p *pending) over(base []shard.Write, start, end []byte) []shard.Write {
	var own []shard.Write
	if p.cleared > 0 {
		base = slices.DeleteFunc(base, func(w shard.Write) bool { return p.clears(w.Key) })
	}
	for _, w := range p.writes {
		if !w.IsRange() && bytes.Compare(w.Key, start) >= 0 &&
			(end == nil || bytes.Compare(w.Key, end) < 0) {
			own = append(own, w)
		}
	}
	if len(own) == 0 {
		return base
	}
	slices.SortFunc(own, byKey)
	out := make([]shard.Write, 0, len(base)+len(own))
	for _, w := range own {
		for len(base) > 0 && byKey(base[0], w) < 0 {
			out, base = append(out, base[0]), base[1:]
		}
		if len(base) > 0 && byKey(base[0], w) == 0 {
			base = base[1:]
		}
		out = append(out, w)
	}
	return append(out, base...)
}

func byKey(a, b shard.Write) int { return bytes.Compare(a.Key, b.Key) }
