package day

import (
	"log/slog"
	"maps"
	"slices"
	"strconv"

	"github.com/ringfence/ringfence/actor"
)

// ledger is a history whose slots are stored, each in a record of its own.
type ledger struct {
	prefix  string // of the records' names, which end with the index of a slot
	width   int64  // how many slots of SlotTime make one of these, which has the first one's number
	slots   history
	unsaved map[int]bool // by index
}

func newLedger(prefix string, width int64) *ledger {
	return &ledger{prefix: prefix, width: width, unsaved: map[int]bool{}}
}

func (l *ledger) add(number int64, workers map[string]Events) {
	l.unsaved[l.slots.add(number-number%l.width, workers)] = true
}

func (l *ledger) forget(worker string) {
	for i, s := range l.slots {
		if _, ok := s.Workers[worker]; ok {
			delete(s.Workers, worker)
			l.unsaved[i] = true
		}
	}
}

// load stops at the first record that is missing, since a history fills from its beginning.
func (l *ledger) load(r Records, log *slog.Logger) {
	l.slots = nil
	for i := range int(maxSlots) {
		b, ok, err := r.Record(l.prefix + strconv.Itoa(i))
		if err == nil && !ok {
			break
		}

		var s *slot
		if err == nil {
			s, err = decode[slot](b)
		}
		if err != nil {
			log.Warn("cannot read some counts of Workers", "error", err,
				"effect", "the console's charts lack one step of this node")
			s = new(slot)
		}
		l.slots = append(l.slots, *s)
	}
}

// fill takes the sums of finer wherever they have more events than l. Data directories from before
// 0.5.0 have no hours.
func (l *ledger) fill(finer history) {
	sums := newLedger("", l.width)
	for _, s := range finer {
		if len(s.Workers) > 0 {
			sums.add(s.Number, s.Workers)
		}
	}

	size := func(e Events) uint64 { return e.Requests.Events + e.Others.Events }
	for _, sum := range sums.slots {
		i := slices.IndexFunc(l.slots, func(s slot) bool { return s.Number == sum.Number })
		if i < 0 {
			l.add(sum.Number, sum.Workers)
			continue
		}
		for name, e := range sum.Workers {
			if size(e) > size(l.slots[i].Workers[name]) {
				delete(l.slots[i].Workers, name)
				l.add(sum.Number, map[string]Events{name: e})
			}
		}
	}
}

// takeUnsaved adds the changed slots to records. It returns a function that undoes the taking.
func (l *ledger) takeUnsaved(records map[string][]byte) (undo func()) {
	taken := l.unsaved
	l.unsaved = map[int]bool{}
	for i := range taken {
		records[l.prefix+strconv.Itoa(i)], _ = actor.Marshal(&l.slots[i]) // it cannot fail
	}
	return func() { maps.Copy(l.unsaved, taken) }
}
