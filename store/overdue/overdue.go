package overdue

import (
	"maps"
	"slices"
)

// Count is the overdue work of one class.
type Count struct {
	Class  string `json:"class"`
	Alarms int    `json:"alarms"`
	// Schedules counts objects with an overdue schedule. The timers of flows are schedules.
	Schedules int `json:"schedules"`
	Messages  int `json:"messages"` // all that its objects have sent, and that still wait
	Expiries  int `json:"expiries"`
}

// Tally sums counts by class.
type Tally map[string]Count

// Add adds a count, whose numbers may be negative.
func (t Tally) Add(c Count) {
	old := t[c.Class]
	t[c.Class] = Count{c.Class, old.Alarms + c.Alarms, old.Schedules + c.Schedules,
		old.Messages + c.Messages, old.Expiries + c.Expiries}
}

// List returns the classes that have overdue work, in the order of their names.
func (t Tally) List() (all []Count) {
	for _, class := range slices.Sorted(maps.Keys(t)) {
		if t[class] != (Count{Class: class}) {
			all = append(all, t[class])
		}
	}
	return all
}
