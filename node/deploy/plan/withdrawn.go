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

// ListWithdrawn returns the stopped versions with classes that have run since the Worker's stable
// version last did, the newest first. The length of the history bounds them.
//
// Since ignores a version's releases before that. Rewinding to one that a rollback has already
// ended would also discard all that other versions wrote in between.
func (w *Worker) ListWithdrawn() (all []Withdrawn) {
	if len(w.History) < 2 {
		return nil
	}

	past := w.History[:len(w.History)-1]
	seen := map[string]bool{}
	for i := findLastRun(past, w.Split.Stable); i < len(past); i++ {
		for _, id := range []string{past[i].Split.Stable, past[i].Split.Next} {
			v := w.Version(id)
			if v == nil || seen[id] || w.Split.has(id) || len(v.Classes) == 0 {
				continue
			}
			seen[id] = true
			all = append(all,
				Withdrawn{id, slices.Sorted(maps.Keys(v.Classes)), findRelease(past[:i+1], v)})
		}
	}
	slices.Reverse(all)
	return all
}

// findLastRun returns the place of the last deployment in which a version ran alone, or else of the
// last in which it ran at all, or else 0.
func findLastRun(past []Deployment, version string) (shared int) {
	for i, d := range slices.Backward(past) {
		switch {
		case d.Split.Stable == version && d.Split.Next == "":
			return i
		case d.Split.has(version):
			shared = max(shared, i)
		}
	}
	return shared
}

// findRelease returns since when a version of the last deployment has run without a break.
func findRelease(past []Deployment, v *Version) int64 {
	for i := len(past) - 1; i > 0; i-- {
		if !past[i-1].Split.has(v.ID) {
			return past[i].At
		}
	}
	return v.At // the history does not reach back to the release
}

func (s Split) has(version string) bool { return s.Stable == version || s.Next == version }
