package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/store/shard"
)

// defaultJournalBytes is twice what the logs of a node may keep; see Engine.LogBytes.
const defaultJournalBytes = 512 << 20

// loadJournal builds the in-memory index of all entries and hard states.
func (e *Engine) loadJournal() error {
	it, err := dbOf(e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceJournal}, UpperBound: []byte{spaceJournal + 1}},
	)
	if err != nil {
		return e.openError(err)
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = loadRecord(e, it)
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return e.Damaged(err)
	}
	// This comes after the records. A removal in one of them may be older than the move, and would
	// make the index forget keys that exist.
	if err := e.findMoved(); err != nil {
		return err
	}
	if err := e.loadLogs(); err != nil {
		return e.Damaged(err)
	}
	return nil
}

func loadRecord(e *Engine, it *pebble.Iterator) error {
	j := &e.journal
	if len(it.Key()) != 1+8 {
		return fmt.Errorf("key %x is not a record of the journal", it.Key())
	}
	number := binary.BigEndian.Uint64(it.Key()[1:])
	rec, err := it.ValueAndErr()
	if err != nil {
		return err
	}
	body, err := opened(number, rec)
	if len(j.recs) == 0 && number > 0 {
		j.first = number
	}
	if err == nil && number != j.next() {
		err = fmt.Errorf("record %d is missing before it", j.next())
	}
	if err == nil {
		err = j.index(len(rec), body)
	}
	if err != nil {
		return recordError(number, err)
	}
	return nil
}

// findMoved finds the entries that have keys of their own. It reads only the first and the last of
// each log. Those between them are checked when they are read.
func (e *Engine) findMoved() error {
	it, err := dbOf(e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceLog}, UpperBound: []byte{spaceLog + 1}},
	)
	if err != nil {
		return e.openError(err)
	}
	for ok := it.First(); ok && err == nil; {
		g, isGroup := parseGroup(it.Key())
		if !isGroup {
			err = fmt.Errorf("key %x belongs to no group", it.Key())
			break
		}
		to := shard.PrefixEnd(appendGroup(nil, spaceLog, g))
		if ok = it.SeekGE(append(appendGroup(nil, spaceLog, g), partItems)); ok &&
			bytes.Compare(it.Key(), to) < 0 {
			p := e.journal.log(g)
			p.from, err = entryIndex(it.Key())
			if err == nil && it.SeekLT(to) {
				p.to, err = entryIndex(it.Key())
				p.to++
			}
			ok = it.Error() == nil && it.SeekGE(to) // a seek clears the error
		}
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return e.Damaged(err)
	}
	return nil
}

// commitLogs commits a batch that changes logs.
func (e *Engine) commitLogs(b *Batch, opts *pebble.WriteOptions) error {
	j := &e.journal
	j.order.Lock()
	defer j.order.Unlock()
	if err := e.removeMoved(b); err != nil {
		return err
	}
	j.mu.RLock()
	number := j.next()
	j.mu.RUnlock()
	binary.BigEndian.PutUint32(b.record, journalSum(number, b.record[4:]))
	b.key = appendRecordNumber(b.key[:0], number)
	if err := b.b.Set(b.key, b.record, nil); err != nil {
		return err
	}
	if err := b.b.Commit(opts); err != nil {
		return err
	}
	j.mu.Lock()
	err := j.index(len(b.record), b.record[journalHead:])
	j.mu.Unlock()
	if trim, move := j.due(); trim && err == nil {
		err = e.trim(move, len(b.record))
	}
	if err != nil {
		e.Fatal(e.Damaged(fmt.Errorf("cannot trim the journal: %w", err))) // the batch is committed
	}
	return nil
}

// removeMoved adds to a batch the removal of entries that have keys of their own. The caller must
// hold order.
func (e *Engine) removeMoved(b *Batch) error {
	j := &e.journal
	return items(b.record[journalHead:], func(it *journalItem) error {
		if it.kind != itemDelete {
			return nil // clearGroup removes all keys of the group
		}
		j.mu.RLock()
		p := j.logs[it.group]
		moved := p != nil && p.moved(it.from, it.to)
		j.mu.RUnlock()
		if !moved {
			return nil
		}
		return b.b.DeleteRange(appendEntryKey(nil, it.group, it.from),
			appendEntryKey(nil, it.group, it.to), nil)
	})
}

// trim removes unused records at the front. With move, it first moves needed items away from the
// front, at least as many bytes as were added. The caller must hold order. Nothing here needs a
// sync, because the WAL has the copies before the removal.
func (e *Engine) trim(move bool, added int) error {
	j := &e.journal
	if move && time.Since(j.unreadAt) >= recheckPause {
		_, err := e.moveFront(max(e.journal.chunk, added), math.MaxUint64, math.MaxUint64)
		if IsUnreadable(err) { // nothing has moved
			j.unreadAt = time.Now()
		} else if err != nil {
			return err
		}
		j.due()
	}
	j.mu.RLock()
	from, to := j.first, j.first+uint64(j.dead)
	j.mu.RUnlock()
	if from == to {
		return nil
	}
	if err := dbOf(e).DeleteRange(appendRecordNumber(nil, from), appendRecordNumber(nil, to),
		pebble.NoSync); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range j.recs[:j.dead] {
		j.bytes -= int(r.bytes)
		j.all -= int(r.entries)
	}
	j.recs, j.first = j.recs[j.dead:], to
	j.dead, j.waste = 0, 0
	return nil
}

// retire removes some of the records before end. One hard state of an idle group would otherwise
// keep all later records, with deleted values in them. It moves at most room bytes of entries, and
// returns the room that is left, and whether another call may remove more.
func (e *Engine) retire(end, room uint64) (left uint64, more bool) {
	j := &e.journal
	j.order.Lock()
	defer j.order.Unlock()
	if j.span().first >= end {
		return room, false
	}
	j.due()
	needs, err := e.moveFront(j.chunk, end, room)
	if IsUnreadable(err) {
		return room, false
	}
	j.due()
	if err == nil {
		err = e.trim(false, 0)
	}
	if err != nil {
		e.Fatal(e.Damaged(fmt.Errorf("cannot trim the journal: %w", err)))
	}
	if needs > room {
		return room, false
	}
	return room - needs, j.span().first < end
}

// moveFront moves the needed items of the first records, as far as they are before end, to keys of
// their own. Readers find each item there before its record is removed. It returns the bytes of the
// entries among them, and moves nothing if those are more than room.
func (e *Engine) moveFront(chunk int, end, room uint64) (needs uint64, err error) {
	j := &e.journal
	j.mu.RLock()
	from := j.dead
	to, size := from, 0
	for ; to < len(j.recs) && size < chunk && j.first+uint64(to) < end; to++ {
		size += int(j.recs[to].bytes)
	}
	first := j.first
	j.mu.RUnlock()
	live, err := e.needed(first+uint64(from), first+uint64(to))
	if err != nil {
		return 0, err
	}
	for _, it := range live {
		if it.kind == itemEntry {
			needs += uint64(len(it.value))
		}
	}
	if needs > room {
		return needs, nil
	}
	b := dbOf(e).NewBatch()
	defer b.Close()
	for _, it := range live {
		key := appendRecordKey(nil, it.group, RecordHardState)
		if it.kind == itemEntry {
			key = appendEntryKey(nil, it.group, it.from)
		}
		if err := b.Set(key, it.value, nil); err != nil {
			return 0, err
		}
	}
	if err := b.Commit(pebble.NoSync); err != nil {
		return 0, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for i := range live {
		j.move(&live[i])
	}
	for i, r := range j.recs[from:to] {
		if r.live != 0 {
			return 0, recordError(first+uint64(from+i),
				fmt.Errorf("it lacks %d live items", r.live))
		}
	}
	return needs, nil
}

// needed returns copies of the items that are still read from the records in [from, to), sorted
// by group, each once. The caller must hold order.
//
// It reads only records with needed entries, and those expire. The hard state of an idle group
// never does: in a damaged record, it would keep all later records on the disk.
func (e *Engine) needed(from, to uint64) ([]journalItem, error) {
	var live []journalItem
	hard := e.journal.hardStates()
	for number := from; number < to; number++ {
		if len(hard[number]) == e.journal.liveItems(number) {
			live = append(live, hard[number]...)
			continue
		}

		err := e.record(number, func(it *journalItem) {
			if e.journal.where(it) == number {
				c := *it
				c.value = slices.Clone(it.value)
				live = append(live, c)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return lastOfEach(live), nil
}

// record calls fn for each item of a record.
func (e *Engine) record(number uint64, fn func(*journalItem)) error {
	rec, c, err := dbOf(e).Get(appendRecordNumber(nil, number))
	if err != nil {
		return recordError(number, err)
	}
	body, err := opened(number, rec)
	if err == nil {
		err = items(body, func(it *journalItem) error { fn(it); return nil })
	}
	if err = errors.Join(err, c.Close()); err != nil {
		return recordError(number, err)
	}
	return nil
}
