package host

import (
	"bytes"
	"context"
	"errors"
	"math"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// List implements hosting.Backend.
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
	if maxBytes > largeRead { // otherwise it is a page of a loop, which keeps only one
		m.reader = r
	}
	err := b.merge(r, &m, start, end, o.Reverse)
	for err == nil && m.needsRoom { // it waits without its entries, and without an open iterator
		m.out, m.bytes, m.paced, m.needsRoom = nil, 0, m.bytes, false
		r.awaitRoomForRead(m.paced)
		err = b.merge(r, &m, start, end, o.Reverse)
	}
	if err != nil {
		return nil, false, err
	}

	r.noteReads(len(m.out))
	return m.out, m.bytes > maxBytes, nil
}

// merge fills m with what r sees from start to end, or with what is submitted if r is nil.
func (b *instance) merge(r *run, m *merger, start, end []byte, reverse bool) error {
	keys := scan.Range{Start: start, End: end, Reverse: reverse}
	err := b.view(r, keys, false).Scan(keys, scan.Demand{Values: m.limit, Bytes: m.maxBytes}, m.add)
	if errors.Is(err, errWritten) {
		m.out, m.bytes, m.needsRoom = nil, 0, false
		err = b.view(r, keys, true).Scan(keys, scan.Demand{Bytes: m.maxBytes, Whole: true}, m.add)
	}
	return err
}

// listSubmitted returns the first limit entries with a prefix, or all if limit is 0, without what
// the running event has written. It cuts strip bytes off each key.
func (b *instance) listSubmitted(prefix []byte, strip, limit int) ([]actor.Entry, error) {
	m := merger{prefix: strip, limit: limit, maxBytes: math.MaxInt}
	err := b.merge(nil, &m, prefix, shard.PrefixEnd(prefix), false)
	return m.out, err
}

// merger collects the result of a scan.
type merger struct {
	prefix   int
	limit    int
	maxBytes int
	out      []actor.Entry
	bytes    int

	reader    *run // nil unless the scan stops when it outgrows the room for the result
	paced     int  // the size at which it has last stopped
	needsRoom bool
}

func (m *merger) full() bool { return m.limit > 0 && len(m.out) == m.limit || m.bytes > m.maxBytes }

// add is a scan.Yield.
func (m *merger) add(key, value []byte, borrowed bool) bool {
	if borrowed {
		value = bytes.Clone(value)
	}
	m.out = append(m.out, actor.Entry{Key: string(key[m.prefix:]), Value: hosting.NewValue(value)})
	before := max(m.bytes, m.paced)
	m.bytes += len(key) + len(value)
	m.needsRoom = m.reader != nil && !m.full() && m.reader.outgrowsRoom(before, m.bytes)
	return !m.full() && !m.needsRoom
}
