package pods

import (
	"strconv"
	"strings"
)

// Step is what a pod with an empty directory does next.
type Step int

const (
	Wait    Step = iota // ask the peers again
	Join                // start the node on the empty directory
	Restore             // fill the directory, if there is a backup
)

// View counts the nodes that have answered.
type View struct {
	Members int // belong to a cluster
	Empty   int // wait for one
}

// ChooseStep decides for the pod with an ordinal. founders is the nodes' --bootstrap-expect.
func ChooseStep(ordinal, founders int, v View) Step {
	switch {
	case v.Members > 0, ordinal > 0 && ordinal < founders:
		return Join
	case ordinal == 0 && v.Empty >= founders-1:
		return Restore
	}
	return Wait
}

// ParseOrdinal returns the number at the end of a pod's name.
func ParseOrdinal(name string) (int, bool) {
	n, err := strconv.ParseUint(name[strings.LastIndex(name, "-")+1:], 10, 16)
	return int(n), err == nil
}
