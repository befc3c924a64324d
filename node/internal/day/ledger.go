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

// fill adds the slots of finer for which l has none. A node before 0.5.0 has kept no hours.
func (l *ledger) fill(finer history) {
	known := slices.Clone(l.slots)
	for _, s := range finer {
		isKnown := slices.ContainsFunc(known,
			func(k slot) bool { return k.Number == s.Number-s.Number%l.width })
		if !isKnown && len(s.Workers) > 0 {
			l.add(s.Number, s.Workers)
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
