package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// A history is stored as a head and two circular buffers of rows. Row n replaces row n −
// HistoryTenures (or HistoryCheckpoints), so nothing has to be deleted. The head may be older than
// the rows. Then the log is read again from the head on, and the same rows are written again; only
// their times may differ.
const (
	rowTenure     byte = 1
	rowCheckpoint byte = 2
)

func appendHistoryRow(b []byte, g ring.GroupID, kind byte, slot uint64) []byte {
	b = append(appendRecordKey(b, g, recordHistory), kind)
	return binary.BigEndian.AppendUint16(b, uint16(slot))
}

// sealed puts a CRC-32C of key and value before the value. This detects both a damaged value and an
// intact value under the wrong key.
func sealed(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(value)), sum), value...)
}

func unsealed(key, v []byte) ([]byte, error) {
	if len(v) < 4 || crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, v[4:]) !=
		binary.BigEndian.Uint32(v) {
		return nil, errors.New("its checksum is wrong")
	}
	return v[4:], nil
}

func (b *Batch) setSealed(key, value []byte) { b.set(key, sealed(key, value)) }

// SetHistory stores a change of a group's history.
func (b *Batch) SetHistory(g ring.GroupID, c *shard.HistoryChange) {
	for i := range c.Tenures {
		t := &c.Tenures[i]
		b.setSealed(appendHistoryRow(nil, g, rowTenure, t.Number%shard.HistoryTenures),
			shard.AppendTenure(nil, t))
	}
	for i := range c.Checkpoints {
		p := &c.Checkpoints[i]
		b.setSealed(appendHistoryRow(nil, g, rowCheckpoint, p.Number%shard.HistoryCheckpoints),
			shard.AppendCheckpoint(nil, p))
	}
	b.setSealed(appendRecordKey(nil, g, recordHistory), shard.AppendHistoryHead(nil, &c.Head))
}

// ReplaceHistory removes the group's history and stores the head of another one.
func (b *Batch) ReplaceHistory(g ring.GroupID, h *shard.HistoryHead) {
	from := appendRecordKey(nil, g, recordHistory)
	b.deleteRange(from, shard.PrefixEnd(from))
	b.SetHistory(g, &shard.HistoryChange{Head: *h})
}

// HistoryHead reads the head of the group's history. ok is false if there is none.
func (e *Engine) HistoryHead(g ring.GroupID) (h shard.HistoryHead, ok bool, err error) {
	key := appendRecordKey(nil, g, recordHistory)
	v, ok, err := e.get(key)
	if err != nil || !ok {
		return h, false, err
	}
	if v, err = unsealed(key, v); err == nil {
		h, err = shard.DecodeHistoryHead(v)
	}
	if err != nil {
		return h, true, fmt.Errorf("%v: history: %w", g, err)
	}
	return h, true, nil
}

// HistoryRows reads the rows that belong to a head, in ascending order, as far back as they are
// kept. It may run while the replica makes progress. If a row is overwritten meanwhile, the result
// begins after that row.
func (e *Engine) HistoryRows(g ring.GroupID,
	h *shard.HistoryHead) (tenures []shard.Tenure, checkpoints []shard.Checkpoint, err error) {
	if !e.gate.enter() {
		return nil, nil, ErrClosed
	}
	defer e.gate.leave()
	head := appendRecordKey(nil, g, recordHistory)
	it, err := dbOf(e).NewIter(&pebble.IterOptions{
		LowerBound: append(slices.Clip(head), 0),
		UpperBound: shard.PrefixEnd(head),
	})
	if err != nil {
		return nil, nil, err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var v []byte
		if v, err = it.ValueAndErr(); err == nil {
			v, err = unsealed(it.Key(), v)
		}
		if err != nil {
			break
		}
		switch it.Key()[len(head)] {
		case rowTenure:
			var t shard.Tenure
			if t, err = shard.DecodeTenure(v); err == nil && t.Number < h.Tenure.Number {
				tenures = append(tenures, t)
			}
		case rowCheckpoint:
			var c shard.Checkpoint
			if c, err = shard.DecodeCheckpoint(v); err == nil && c.Number <= h.Checked {
				checkpoints = append(checkpoints, c)
			}
		}
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, nil, fmt.Errorf("%v: history: %w", g, err)
	}
	tenures = newest(tenures, h.Tenure.Number-1, func(t *shard.Tenure) uint64 { return t.Number })
	checkpoints = newest(checkpoints, h.Checked,
		func(c *shard.Checkpoint) uint64 { return c.Number })
	return tenures, checkpoints, nil
}

// newest sorts rows by number. It returns the longest run without a gap that ends with last.
func newest[T any](rows []T, last uint64, number func(*T) uint64) []T {
	slices.SortFunc(rows, func(x, y T) int { return cmp.Compare(number(&x), number(&y)) })
	from := len(rows)
	for from > 0 && number(&rows[from-1]) == last-uint64(len(rows)-from) {
		from--
	}
	return rows[from:]
}
