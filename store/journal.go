package store

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// The journal stores the Raft logs of all groups. Everything that one batch changes in logs is a
// single value, a record, under an ascending number. With a key for each entry and each hard state,
// every replica would search the memtable for each of them, although most entries are removed
// without ever being read. An index in memory (places) maps each entry to its record. Open rebuilds
// it by reading the journal in order.
//
// Records are removed from the front when nothing in them is needed. But an idle group may need an
// old entry forever, and would keep all records after it. So if most of the journal is unused, or
// if it is too large, the entries and hard states still needed at the front move to keys of their
// own. A log therefore consists of its own keys and, on top of them, the records. If both have the
// same entry, that does no harm.
//
//	record     crc32c u32 ‖ 1 ‖ items         the checksum covers the number and all after it
//	item       1 ‖ uvarint group, index ‖ uvarint length ‖ value      an entry
//	           2 ‖ uvarint group, from, to                            removes entries [from, to)
//	           3 ‖ uvarint group ‖ uvarint length ‖ value             a hard state
//	           4 ‖ uvarint group                                      nothing of the group is left
const (
	journalFormat = 1
	journalHead   = 4 + 1

	itemEntry     byte = 1
	itemDelete    byte = 2
	itemHardState byte = 3
	itemClear     byte = 4
)

// maxGap limits the memory for an index that is far from the group's other indices.
const maxGap = 1 << 22

// journal maps every log entry and hard state to its record.
type journal struct {
	// If the records need more bytes than limit, entries move even if most are needed.
	limit   int
	atLeast int // if the records have fewer bytes, nothing moves
	chunk   int // bytes at the front that move at a time, while other batches wait
	rest    int // unused bytes at the front that trigger a trim

	// order is held while a record is committed and while the front is trimmed. So records are
	// numbered in the order in which they take effect.
	order    sync.Mutex
	unreadAt time.Time // when a record at the front last could not be read; guarded by order

	mu    sync.RWMutex // guards the fields below; never held while the disk is read or written
	logs  map[ring.GroupID]*places
	recs  []journalRecord // numbered from first
	first uint64
	bytes int // of all records
	dead  int // number of unused records at the front
	waste int // their bytes
	all   int // entries in all records
	live  int // how many of these are needed

	loaded map[ring.GroupID]*LoadedLog // logs as read at open, until they change or are opened
}

type journalRecord struct {
	bytes   int32
	entries int32
	live    int32 // entries and hard states read from this record
}

func newJournal(limit int) journal {
	if limit <= 0 {
		limit = defaultJournalBytes
	}
	return journal{
		limit:   limit,
		atLeast: limit / 16,
		chunk:   min(limit/4, 4<<20),
		rest:    min(limit/64, 1<<20),
		first:   1,
		logs:    make(map[ring.GroupID]*places),
	}
}

// places says where the log of one group is.
type places struct {
	first uint64   // index of the first entry in at
	at    []uint64 // records of the entries from first on; 0: not in the journal
	hard  uint64   // record of the hard state; 0: it has its own key, if it exists
	from  uint64   // entries in [from, to) may have keys of their own
	to    uint64

	hardState []byte // a copy of the one in record hard: see Engine.needed
}

func (p *places) of(index uint64) uint64 {
	if index < p.first || index-p.first >= uint64(len(p.at)) {
		return 0
	}
	return p.at[index-p.first]
}

func (p *places) moved(from, to uint64) bool { return from < p.to && p.from < to }

// overlap limits a range to the indices that may be in the journal.
func (p *places) overlap(from, to uint64) (uint64, uint64) {
	return max(from, p.first), min(to, p.first+uint64(len(p.at)))
}

// next returns the number of the next record.
func (j *journal) next() uint64 { return j.first + uint64(len(j.recs)) }

func (j *journal) span() journalSpan {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return journalSpan{j.first, j.next()}
}

func (j *journal) log(g ring.GroupID) *places {
	p := j.logs[g]
	if p == nil {
		p = new(places)
		j.logs[g] = p
	}
	return p
}

// release notes that an entry is no longer read from record rec. It does nothing if rec is 0.
func (j *journal) release(rec uint64) {
	if rec != 0 {
		j.recs[rec-j.first].live--
		j.live--
	}
}

func (j *journal) setHard(p *places, rec uint64) {
	if p.hard != 0 {
		j.recs[p.hard-j.first].live--
	}
	p.hard = rec
	if rec != 0 {
		j.recs[rec-j.first].live++
	}
}

// hardStates returns copies of the hard states, by the numbers of their records.
func (j *journal) hardStates() map[uint64][]journalItem {
	j.mu.RLock()
	defer j.mu.RUnlock()
	all := map[uint64][]journalItem{}
	for g, p := range j.logs {
		all[p.hard] = append(all[p.hard],
			journalItem{kind: itemHardState, group: g, value: append([]byte{}, p.hardState...)})
	}
	return all
}

// liveItems returns how many entries and hard states are read from a record.
func (j *journal) liveItems(rec uint64) int {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return int(j.recs[rec-j.first].live)
}

// setPlace notes that an entry is in record rec.
func (j *journal) setPlace(p *places, index, rec uint64) error {
	if index == endOfLog {
		return errors.New("an entry has the highest possible index")
	}
	if len(p.at) == 0 {
		p.first = index
	}
	switch end := p.first + uint64(len(p.at)); {
	case index < p.first && p.first-index > maxGap, index >= end && index-end > maxGap:
		return fmt.Errorf("entry %d is far away from the others (%d to %d)", index, p.first, end-1)
	case index < p.first:
		p.at = append(make([]uint64, p.first-index, p.first-index+uint64(len(p.at))), p.at...)
		p.first = index
	case index >= end:
		p.grow(int(index - end + 1))
	}
	k := index - p.first
	j.release(p.at[k])
	p.at[k] = rec
	j.recs[rec-j.first].live++
	j.live++
	return nil
}

// grow adds n entries that are not in the journal. The array has lost the space that shrink removed
// at its front. So a new array gets twice the size that is needed, and on average each entry is
// copied about once.
func (p *places) grow(n int) {
	if need := len(p.at) + n; need > cap(p.at) {
		p.at = append(make([]uint64, 0, need+len(p.at)), p.at...)
	}
	p.at = append(p.at, make([]uint64, n)...)
}

// forget notes that the entries in [from, to) are removed.
func (j *journal) forget(p *places, from, to uint64) {
	lo, hi := p.overlap(from, to)
	for i := lo; i < hi; i++ {
		j.release(p.at[i-p.first])
		p.at[i-p.first] = 0
	}
	p.shrink()
	switch {
	case !p.moved(from, to):
	case from <= p.from:
		p.from = min(to, p.to)
	case to >= p.to:
		p.to = from
	}
	if p.from == p.to {
		p.from, p.to = 0, 0
	}
}

// shrink removes places without a record at both ends.
func (p *places) shrink() {
	n := 0
	for n < len(p.at) && p.at[n] == 0 {
		n++
	}
	p.at, p.first = p.at[n:], p.first+uint64(n)
	for n = len(p.at); n > 0 && p.at[n-1] == 0; n-- {
	}
	p.at = p.at[:n]
	if n == 0 {
		p.at = nil
	}
}

// index updates the places with the items of a new record. The caller must hold mu.
func (j *journal) index(size int, body []byte) error {
	number := j.next()
	j.recs = append(j.recs, journalRecord{bytes: int32(size)})
	j.bytes += size
	return items(body, func(it *journalItem) error {
		p := j.log(it.group)
		if it.kind != itemHardState {
			delete(j.loaded, it.group)
		}
		switch it.kind {
		case itemEntry:
			j.all++
			j.recs[number-j.first].entries++
			if err := j.setPlace(p, it.from, number); err != nil {
				return fmt.Errorf("%v: %w", it.group, err)
			}
		case itemDelete:
			j.forget(p, it.from, it.to)
		case itemHardState:
			j.setHard(p, number)
			p.hardState = append(p.hardState[:0], it.value...)
		case itemClear:
			j.forget(p, 0, math.MaxUint64)
			j.setHard(p, 0)
			delete(j.logs, it.group)
		}
		return nil
	})
}

// due reports whether the front should be trimmed, and whether needed items must move first.
func (j *journal) due() (trim, move bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.dead < len(j.recs) && j.recs[j.dead].live == 0 {
		j.waste += int(j.recs[j.dead].bytes)
		j.dead++
	}
	move = j.bytes-j.waste > j.limit || j.bytes-j.waste > j.atLeast && 2*j.live < j.all
	return move || j.waste >= j.rest, move
}

// move notes that an item has its own key from now on.
func (j *journal) move(it *journalItem) {
	p := j.logs[it.group]
	delete(j.loaded, it.group)
	if it.kind == itemHardState {
		j.setHard(p, 0)
		return
	}
	i := it.from - p.first
	j.release(p.at[i])
	p.at[i] = 0
	if i == 0 || i == uint64(len(p.at)-1) {
		p.shrink()
	}
	if p.from == p.to {
		p.from, p.to = it.from, it.from+1
	}
	p.from, p.to = min(p.from, it.from), max(p.to, it.from+1)
}

// where returns the record from which an item is read, or 0.
func (j *journal) where(it *journalItem) uint64 {
	j.mu.RLock()
	defer j.mu.RUnlock()
	p := j.logs[it.group]
	switch {
	case p == nil:
		return 0
	case it.kind == itemEntry:
		return p.of(it.from)
	case it.kind == itemHardState:
		return p.hard
	}
	return 0
}
