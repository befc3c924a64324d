package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringfence/ringfence/ring"
)

// loadedBytes is how much of the end of each log is kept when Open reads the journal, so that
// opening the log need not read it again.
const loadedBytes = 1 << 20

// loadedHead is how many bytes of each value are kept.
const loadedHead = 16

// LoadedLog is a group's log as Open found it in the journal. Open reads the logs of all groups in
// one pass, because each record has entries of many groups. The log has the entries from First on,
// and the whole values of the last ones. Entries below First may have keys of their own.
type LoadedLog struct {
	First  uint64
	heads  []loadedEntry
	values [][]byte // of the last entries only
	size   int
}

type loadedEntry struct {
	head [loadedHead]byte
	size uint32
}

// Len is the number of entries.
func (l *LoadedLog) Len() int { return len(l.heads) }

// Entry returns the first bytes of the k-th entry's value, at most 16, and the value's size. value
// is the whole value, or nil if it was not kept. The record's checksum was correct; the entry's own
// was not checked.
func (l *LoadedLog) Entry(k int) (head []byte, size int, value []byte) {
	e := &l.heads[k]
	if i := k - (len(l.heads) - len(l.values)); i >= 0 {
		value = l.values[i]
	}
	return e.head[:min(e.size, loadedHead)], int(e.size), value
}

func (l *LoadedLog) add(v []byte) {
	e := loadedEntry{size: uint32(len(v))}
	copy(e.head[:], v)
	l.heads = append(l.heads, e)
	l.values = append(l.values, append(make([]byte, 0, len(v)), v...))
	l.size += len(v)
	drop := 0
	for l.size > loadedBytes && drop < len(l.values)-1 {
		l.size -= len(l.values[drop])
		l.values[drop] = nil // let the value be collected before the array is
		drop++
	}
	l.values = l.values[drop:]
}

// LoadedLog returns what Open has read of a group's log, once. It returns nil on later calls, or if
// the log has changed since.
func (e *Engine) LoadedLog(g ring.GroupID) *LoadedLog {
	j := &e.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	l := j.loaded[g]
	delete(j.loaded, g)
	return l
}

// loadLogs reads all records a second time, now that the current record of each entry is known. It
// skips logs that have gaps or are out of order. These should not occur, and are scanned when they
// are opened.
func (e *Engine) loadLogs() error {
	j := &e.journal
	it, err := dbOf(e).NewIter(
		&pebble.IterOptions{LowerBound: []byte{spaceJournal}, UpperBound: []byte{spaceJournal + 1}},
	)
	if err != nil {
		return err
	}
	loaded := make(map[ring.GroupID]*LoadedLog)
	number := j.first
	var pending []journalItem
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		var rec []byte
		if rec, err = it.ValueAndErr(); err != nil {
			break
		}
		pending = pending[:0]
		err = items(rec[journalHead:], func(i *journalItem) error {
			if i.kind == itemEntry && j.logs[i.group] != nil &&
				j.logs[i.group].of(i.from) == number {
				pending = append(pending, *i)
			}
			return nil
		})
		pending = lastOfEach(pending)
		for k := range pending {
			i := &pending[k]
			l := loaded[i.group]
			if l == nil {
				l = &LoadedLog{First: i.from}
				loaded[i.group] = l
			}
			if i.from == l.First+uint64(len(l.heads)) {
				l.add(i.value)
			}
		}
		number++
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return err
	}
	for g, l := range loaded {
		if p := j.logs[g]; len(l.heads) != len(p.at) || p.to > l.First {
			delete(loaded, g)
		}
	}
	j.loaded = loaded
	return nil
}
