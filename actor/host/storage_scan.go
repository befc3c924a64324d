package host

import (
	"bytes"
	"context"
	"math"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// List implements actor.Backend.
func (b *instance) List(ctx context.Context, o actor.ListOptions,
	maxBytes int) ([]actor.Entry, bool, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return nil, false, err
	}
	return b.list(r, o, maxBytes)
}

func (b *instance) list(r *run, o actor.ListOptions, maxBytes int) ([]actor.Entry, bool, error) {
	return b.listIn(r, b.prefix(0), o, maxBytes)
}

// listIn lists the keys with a prefix. The range of o is relative to it.
func (b *instance) listIn(r *run, prefix []byte, o actor.ListOptions,
	maxBytes int) ([]actor.Entry, bool, error) {
	start, end := append(bytes.Clone(prefix), o.Start...), shard.PrefixEnd(prefix)
	if o.End != "" {
		end = append(bytes.Clone(prefix), o.End...)
	}
	if bytes.Compare(start, end) >= 0 {
		return nil, false, nil
	}
	m := merger{prefix: len(prefix), limit: o.Limit, maxBytes: maxBytes}
	if err := b.merge(r, &m, start, end, o.Reverse); err != nil {
		return nil, false, err
	}
	r.noteReads(len(m.out))
	return m.out, m.bytes > maxBytes, nil
}

// merge fills m with what r sees from start to end, or with what is submitted if r is nil.
func (b *instance) merge(r *run, m *merger, start, end []byte, reverse bool) error {
	if r != nil {
		r.lockBatch()
	}
	b.s.mu.Lock()
	mem, all := b.s.t.Unapplied(&b.act, start, end)
	b.s.mu.Unlock()

	var done func()
	if r != nil {
		var err error
		mem, all = r.pending.Over(mem, start, end), all || r.pending.Clears(start)
		if r.over {
			err = b.ended()
		} else if r.pending.Overflow != nil && shard.IsObjectKey(start) {
			mem, start, done, err = r.listOverflow(m, mem, start, end, reverse)
		}
		r.mu.Unlock()
		if err != nil || done != nil && bytes.Compare(start, end) >= 0 {
			return err
		}
	}

	m.mem, m.less = mem, -1
	if reverse {
		slices.Reverse(m.mem)
		m.less = 1
	}
	if !all {
		if err := b.s.lease.Scan(start, end, reverse, m.next); err != nil {
			return b.Fail("list", err)
		}
	}
	m.rest()
	if done != nil {
		done()
	}
	return nil
}

// listSubmitted returns the first limit entries with a prefix, or all if limit is 0, without what
// the running event has written. It cuts strip bytes off each key.
func (b *instance) listSubmitted(prefix []byte, strip, limit int) ([]actor.Entry, error) {
	m := merger{prefix: strip, limit: limit, maxBytes: math.MaxInt}
	err := b.merge(nil, &m, prefix, shard.PrefixEnd(prefix), false)
	return m.out, err
}

// merger merges unapplied writes into a scan of the shard's state. Both come in the order of the
// scan.
type merger struct {
	mem      []shard.Write
	prefix   int
	limit    int
	maxBytes int
	less     int // result of bytes.Compare for a key that comes before another
	out      []actor.Entry
	bytes    int
}

func (m *merger) full() bool { return m.limit > 0 && len(m.out) == m.limit || m.bytes > m.maxBytes }

// next adds one entry of the scan. It returns false to end the scan.
func (m *merger) next(key, value []byte) bool {
	for len(m.mem) > 0 && !m.full() && bytes.Compare(m.mem[0].Key, key) == m.less {
		m.emitPending()
	}
	switch {
	case m.full():
	case len(m.mem) > 0 && bytes.Equal(m.mem[0].Key, key):
		m.emitPending()
	default:
		m.emit(key, bytes.Clone(value))
	}
	return !m.full()
}

func (m *merger) emitPending() {
	w := &m.mem[0]
	m.mem = m.mem[1:]
	if !w.Delete {
		m.emit(w.Key, w.Value)
	}
}

func (m *merger) rest() {
	for len(m.mem) > 0 && !m.full() {
		m.emitPending()
	}
}

func (m *merger) emit(key, value []byte) {
	m.out = append(m.out, actor.Entry{Key: string(key[m.prefix:]), Value: actor.NewValue(value)})
	m.bytes += len(key) + len(value)
}
