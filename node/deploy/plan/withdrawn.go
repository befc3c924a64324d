package plan

import (
	"maps"
	"slices"
)

// Withdrawn is a version that has stopped running, but whose writes remain.
type Withdrawn struct {
	Version string
	Classes []string // by their names in the cluster, sorted
	Since   int64    // it began to run after this time
}

// ListWithdrawn returns the versions with classes that the Worker's last deployment has stopped.
//
// Since belongs to the version's latest release. Rewinding to an earlier one, which a rollback has
// already ended, would also discard all that other versions wrote in between.
func (w *Worker) ListWithdrawn() (all []Withdrawn) {
	if len(w.History) < 2 {
		return nil
	}

	past := w.History[:len(w.History)-1]
	before := past[len(past)-1].Split
	for _, id := range []string{before.Next, before.Stable} {
		v := w.Version(id)
		if v == nil || w.Split.has(id) || len(v.Classes) == 0 {
			continue
		}

		since := v.At // if the history does not reach back to the release
		for i := len(past) - 1; i > 0; i-- {
			if !past[i-1].Split.has(id) {
				since = past[i].At
				break
			}
		}
		all = append(all, Withdrawn{id, slices.Sorted(maps.Keys(v.Classes)), since})
	}
	return all
}

func (s Split) has(version string) bool { return s.Stable == version || s.Next == version }
