package ring

import "fmt"

// maxEpochsAhead limits how far an epoch may be ahead of the newest one a node knows. It exceeds
// the number of rings a cluster produces in fifty years.
const maxEpochsAhead = 1 << 32

// IsPlausible reports whether epoch e is plausible, given that r is the newest known ring. Without
// this check, a single epoch near 2^64 would make every later ring look old.
func (r *Ring) IsPlausible(e Epoch) bool { return e <= r.epoch+maxEpochsAhead }

// WhyImplausible explains why next, a ring received from another member, cannot be a successor to
// r. It returns "" if next is plausible.
func (r *Ring) WhyImplausible(next *Ring) string {
	switch {
	case next.cluster != r.cluster:
		return fmt.Sprintf("it belongs to cluster %s", next.cluster)
	case len(next.shards) != len(r.shards):
		return fmt.Sprintf("it has %d shards, not %d", len(next.shards), len(r.shards))
	case !r.IsPlausible(next.epoch):
		return fmt.Sprintf("its epoch %d is too far ahead of %d", next.epoch, r.epoch)
	}
	return ""
}

// After returns a copy of r with epoch e+1. e must be at least r's epoch.
func (r *Ring) After(e Epoch) *Ring {
	n := r.clone()
	n.epoch = e + 1
	return n
}
