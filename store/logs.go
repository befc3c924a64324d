package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
)

// GroupRecord reads a small value of a group. The caller owns the bytes.
func (e *Engine) GroupRecord(g ring.GroupID, r GroupRecord) (value []byte, ok bool, err error) {
	if r == RecordHardState {
		return e.hardState(g)
	}
	return e.get(appendRecordKey(nil, g, r))
}

func (e *Engine) hardState(g ring.GroupID) (value []byte, ok bool, err error) {
	if !e.gate.enter() {
		return nil, false, ErrClosed
	}
	defer e.gate.leave()
	want := journalItem{kind: itemHardState, group: g}
	for before := uint64(0); ; {
		number := e.journal.where(&want)
		if number == 0 {
			return getCopy(dbOf(e), appendRecordKey(nil, g, RecordHardState))
		}
		err := e.record(number, func(it *journalItem) {
			if it.kind == itemHardState && it.group == g {
				value, ok = slices.Clone(it.value), true
			}
		})
		if err == nil && !ok {
			err = recordError(number, fmt.Errorf("it lacks %v's hard state", g))
		}
		if !errors.Is(err, pebble.ErrNotFound) || number == before {
			return value, ok, err
		}
		before = number // it was moved or replaced during the read
	}
}

// Entry reads the value of a log entry. The caller owns the bytes.
func (e *Engine) Entry(g ring.GroupID, index uint64) (value []byte, ok bool, err error) {
	err = e.ScanEntries(g, index, index+1, func(_ uint64, v []byte) error {
		value, ok = slices.Clone(v), true
		return nil
	})
	return value, ok, err
}

// LogBytes is how many bytes the logs of all groups may have together before entries must move out
// of the journal. It is half of the journal, because unused records also take space while they wait
// behind used ones.
func (e *Engine) LogBytes() int { return e.journal.limit / 2 }

// scanWindow is the number of entries whose records are looked up at once. A window may be larger,
// so that it ends with the last entry of a record.
const scanWindow = 1024

// ScanEntries calls fn for each existing log entry in [from, to), in ascending order. It stops when
// fn returns an error, and returns that. The value is valid only during the call. to may be
// math.MaxUint64. If entries change meanwhile, the scan may see some of the changes.
func (e *Engine) ScanEntries(g ring.GroupID, from, to uint64,
	fn func(index uint64, value []byte) error) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	s := logScan{e: e, g: g, fn: fn}
	for from < to {
		next, err := s.window(from, to)
		if err != nil {
			return err
		}
		from = next
	}
	return nil
}

// logScan reads a range of a group's entries from the journal and from keys of their own.
type logScan struct {
	e  *Engine
	g  ring.GroupID
	fn func(index uint64, value []byte) error

	at      []uint64 // numbers of the records of entries first, first+1, …
	first   uint64
	lost    uint64        // the last record that was missing
	number  uint64        // the last record that was read
	entries []journalItem // the group's entries in that record, ascending
	key     [entryKeyLen]byte
}

// find looks up the records of the entries in [from, to). The result is complete only for the
// entries before end.
func (s *logScan) find(from, to uint64) (end uint64, moved bool) {
	j := &s.e.journal
	j.mu.RLock()
	defer j.mu.RUnlock()
	p := j.logs[s.g]
	s.at = s.at[:0]
	if p == nil {
		return to, false
	}
	lo, hi := p.overlap(from, to)
	end = to
	if lo < hi && hi-lo > scanWindow {
		last := hi
		// Do not split a record.
		for hi = lo + scanWindow; hi < last && p.of(hi) == p.of(hi-1); hi++ {
		}
		if hi < last {
			end = hi
		}
	}
	s.first = lo
	if lo < hi {
		s.at = append(s.at, p.at[lo-p.first:hi-p.first]...)
	}
	return end, p.moved(from, end)
}

// window reads the entries of one window and returns the index at which to continue.
func (s *logScan) window(from, to uint64) (next uint64, err error) {
	end, moved := s.find(from, to)
	if len(s.at) == 0 && !moved {
		return end, nil
	}
	recs, err := dbOf(s.e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceJournal}, UpperBound: []byte{spaceJournal + 1}},
	)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, recs.Close()) }()
	var own *pebble.Iterator
	ok := false
	if moved {
		if own, err = dbOf(s.e).NewIter(&pebble.IterOptions{
			LowerBound: appendEntryKey(nil, s.g, from),
			UpperBound: appendEntryKey(nil, s.g, end),
		}); err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, own.Close()) }()
		ok = own.First()
	}
	s.number, s.entries = 0, s.entries[:0] // they belonged to another iterator
	for k := 0; ; {
		for k < len(s.at) && s.at[k] == 0 {
			k++
		}
		index := uint64(math.MaxUint64)
		if k < len(s.at) {
			index = s.first + uint64(k)
		}
		for ; ok; ok = own.Next() {
			i, err := entryIndex(own.Key())
			if err == nil && i >= index {
				break
			}
			var v []byte
			if err == nil {
				v, err = own.ValueAndErr()
			}
			if err == nil {
				err = s.fn(i, v)
			}
			if err != nil {
				return 0, err
			}
		}
		if own != nil && own.Error() != nil {
			return 0, own.Error()
		}
		if k == len(s.at) {
			return end, nil
		}
		v, err := s.read(recs, s.at[k], index)
		if errors.Is(err, pebble.ErrNotFound) && s.lost != s.at[k] {
			s.lost = s.at[k] // trimmed during the scan: its live items have moved
			return index, nil
		}
		if err == nil {
			err = s.fn(index, v)
		}
		if err != nil {
			return 0, err
		}
		if ok && bytes.Equal(own.Key(), appendEntryKey(s.key[:0], s.g, index)) { // overwritten
			ok = own.Next()
		}
		k++
	}
}

// read returns the value of an entry in a record.
func (s *logScan) read(recs *pebble.Iterator, number, index uint64) ([]byte, error) {
	if s.number != number {
		if err := s.open(recs, number); err != nil {
			return nil, recordError(number, err)
		}
		s.number = number
	}
	k, ok := slices.BinarySearchFunc(s.entries, index,
		func(it journalItem, index uint64) int { return cmp.Compare(it.from, index) })
	if !ok {
		return nil, recordError(number, fmt.Errorf("it lacks %v's entry %d", s.g, index))
	}
	return s.entries[k].value, nil
}

// open reads the group's entries in a record. They are valid until recs moves.
func (s *logScan) open(recs *pebble.Iterator, number uint64) error {
	key := appendRecordNumber(nil, number)
	if !recs.SeekGE(key) || !bytes.Equal(recs.Key(), key) {
		return cmp.Or(recs.Error(), pebble.ErrNotFound)
	}
	rec, err := recs.ValueAndErr()
	if err != nil {
		return err
	}
	body, err := opened(number, rec)
	if err != nil {
		return err
	}
	s.entries = s.entries[:0]
	if err := items(body, func(it *journalItem) error {
		if it.kind == itemEntry && it.group == s.g {
			s.entries = append(s.entries, *it)
		}
		return nil
	}); err != nil {
		return err
	}
	s.entries = lastOfEach(s.entries)
	return nil
}

// endOfLog is higher than any index.
const endOfLog = math.MaxUint64
