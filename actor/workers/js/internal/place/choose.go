package place

// Candidate is an isolate that may take an instance.
type Candidate struct {
	Users      int
	Full, Busy bool
}

// Choose returns the index of the isolate for a new instance, or -1 for a further isolate. Up to
// width isolates that are not full work in parallel. The first free one is preferred, so a Worker
// with little to do keeps its variables in one.
func Choose(all []Candidate, width int, hasRoom bool) int {
	best, open := -1, 0
	for i, c := range all {
		if !c.Full {
			open++
			if !c.Busy {
				return i
			}
		}
		if best < 0 || c.isBetter(all[best]) {
			best = i
		}
		if open == width {
			return best
		}
	}
	if hasRoom {
		return -1
	}
	return best
}

func (c Candidate) isBetter(other Candidate) bool {
	if c.Full != other.Full {
		return other.Full
	}
	return c.Users < other.Users
}
