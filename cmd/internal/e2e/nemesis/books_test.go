package nemesis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
)

// A bank is an object with tables of numbers. Each event that writes first notes its ID in the
// journal, so the journal tells which events took effect, and in which order. A replay of these
// events gives the only right answers and the only right tables.
const (
	journal  = "journal"
	accounts = "accounts"
	vouchers = "vouchers"
)

// What a step does.
const (
	stepNote = "note" // appends Value to the journal, and returns the new entry
	stepAt   = "at"   // returns the journal's length as an ID
	stepAdd  = "add"  // adds Value to the entry ID, which may be missing, and returns the entry
	stepDrop = "drop" // deletes the entry ID
	stepList = "list" // returns the entries from ID up to End
)

// step is one access to a bank's tables.
type step struct {
	Do    string `json:"do"`
	Table string `json:"table"`
	ID    int    `json:"id"`
	End   int    `json:"end"`
	Value int    `json:"value"`
}

// entry is a row or a key of a table.
type entry struct {
	ID    int `json:"id"`
	Value int `json:"value"`
}

// bankCall is one event from its caller's view. Its first step is a note or an at, so the first
// entry of its answer is its position in the journal.
type bankCall struct {
	Steps   []step
	Floor   int // the highest position that had been answered when the call began
	Answer  []entry
	Fail    string // empty if it was answered
	Outcome actor.Outcome
}

func (c bankCall) writes() bool { return c.Steps[0].Do == stepNote }

// books is the model of a bank: values by table and ID.
type books map[string]map[int]int

func newBooks() books { return books{journal: {}, accounts: {}, vouchers: {}} }

func (b books) apply(steps []step) (answer []entry) {
	for _, s := range steps {
		table := b[s.Table]
		switch s.Do {
		case stepNote:
			table[len(table)+1] = s.Value
			answer = append(answer, entry{len(table), s.Value})
		case stepAt:
			answer = append(answer, entry{ID: len(table)})
		case stepAdd:
			table[s.ID] += s.Value
			answer = append(answer, entry{s.ID, table[s.ID]})
		case stepDrop:
			delete(table, s.ID)
		case stepList:
			for _, id := range slices.Sorted(maps.Keys(table)) {
				if id >= s.ID && id < s.End {
					answer = append(answer, entry{id, table[id]})
				}
			}
		}
	}
	return answer
}

// checkBank returns the first promise that a bank has broken. stored is its journal at the end. A
// torn event shows in the next answer that depends on it, so the calls must end with a read of all
// tables.
func checkBank(calls []bankCall, stored []entry) error {
	writes := map[int]bankCall{}     // by ID
	answered := map[int][]bankCall{} // by position
	for _, c := range calls {
		if c.writes() {
			writes[c.Steps[0].Value] = c
		}
		if c.Fail != "" {
			continue
		}
		if err := checkPosition(c, stored); err != nil {
			return err
		}
		answered[c.Answer[0].ID] = append(answered[c.Answer[0].ID], c)
	}

	model := newBooks()
	failed := map[int]bankCall{} // the last call that failed but took effect, by the IDs it wrote
	for at := 0; ; at++ {
		for _, c := range answered[at] {
			if c.writes() {
				continue
			}
			if err := compareAnswer(c, model.apply(c.Steps), failed); err != nil {
				return err
			}
		}
		if at == len(stored) {
			return nil
		}

		c, ok := writes[stored[at].Value]
		delete(writes, stored[at].Value)
		switch {
		case !ok || stored[at].ID != at+1:
			return fmt.Errorf("journal entry %d is repeated or made up: %v", at+1, stored[at])
		case c.Outcome == actor.DidNotRun:
			return fmt.Errorf("%v did not run (%s), but is in the journal", c.Steps, c.Fail)
		}

		want := model.apply(c.Steps)
		if c.Fail != "" {
			for _, s := range c.Steps {
				failed[s.ID] = c
			}
		} else if err := compareAnswer(c, want, failed); err != nil {
			return err
		}
	}
}

// checkPosition checks where an answered call says that it ran.
func checkPosition(c bankCall, stored []entry) error {
	if len(c.Answer) == 0 {
		return fmt.Errorf("wrong answer: %v returned nothing", c.Steps)
	}
	at := c.Answer[0].ID
	switch {
	case at < c.Floor || at == c.Floor && c.writes():
		return fmt.Errorf("stale answer: %v ran at %d, after one from %d", c.Steps, at, c.Floor)
	case at > len(stored) || c.writes() && stored[at-1].Value != c.Steps[0].Value:
		return fmt.Errorf("lost write: the journal lacks entry %d, which %v saw", at, c.Steps)
	}
	return nil
}

// compareAnswer names the first entry that differs, and a failed event that may have torn it.
func compareAnswer(c bankCall, want []entry, failed map[int]bankCall) error {
	if slices.Equal(c.Answer, want) {
		return nil
	}
	i := 0
	for i < min(len(want), len(c.Answer)) && c.Answer[i] == want[i] {
		i++
	}
	got, want := c.Answer[i:min(i+1, len(c.Answer))], want[i:min(i+1, len(want))]

	err := fmt.Errorf("wrong answer: %v returned %v as entry %d, want %v", c.Steps, got, i, want)
	for _, e := range want {
		if f, ok := failed[e.ID]; ok {
			return fmt.Errorf("%w; %v had failed (%s), and may be torn", err, f.Steps, f.Fail)
		}
	}
	return err
}
