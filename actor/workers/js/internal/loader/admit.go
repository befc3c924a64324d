package loader

import (
	"slices"
	"time"
)

// Child is a process that runs loaded code.
type Child struct {
	Owner  string // the deployed Worker that has loaded it
	Idle   bool
	UsedAt time.Duration
}

// Bounds of the children of a process. An empty child takes about a third of budgetPerChild.
const budgetPerChild, fewestChildren, mostChildren = 32 << 20, 8, 128

// MaxChildren returns how many children a process with a budget of so many bytes may have.
func MaxChildren(budget int) int {
	return min(max(budget/budgetPerChild, fewestChildren), mostChildren)
}

// Admit decides whether owner may start a further child, and which idle ones must close first.
//
// A Worker may take a place only while it has fewer than are free. So one Worker gets half of the
// places, a second half of the rest, and no few Workers can starve the others.
func Admit(children []Child, owner string, places int) (closing []int, ok bool) {
	owned := map[string]int{}
	for _, c := range children {
		owned[c.Owner]++
	}

	for owned[owner] >= places-len(children)+len(closing) {
		worst := -1
		for i, c := range children {
			if !c.Idle || slices.Contains(closing, i) {
				continue
			}
			if worst < 0 || leavesBefore(c, children[worst], owned) {
				worst = i
			}
		}
		if worst < 0 {
			return nil, false
		}
		closing = append(closing, worst)
		owned[children[worst].Owner]--
	}
	return closing, true
}

// leavesBefore prefers the Worker with the most children, and then the child unused longest.
func leavesBefore(a, b Child, owned map[string]int) bool {
	if owned[a.Owner] != owned[b.Owner] {
		return owned[a.Owner] > owned[b.Owner]
	}
	return a.UsedAt < b.UsedAt
}
