package ring

import "fmt"

// mostEpochs is how far a ring's epoch may be ahead of the newest one that a node knows: more rings
// than a cluster makes in fifty years.
const mostEpochs = 1 << 32

// Foresees reports whether a cluster whose newest known ring is r can have reached epoch e. Without
// this check, a single epoch near 2^64 would make every later ring look old.
func (r *Ring) Foresees(e Epoch) bool { return e <= r.epoch+mostEpochs }

// Doubt returns why a ring from another member cannot come after r, or "".
func (r *Ring) Doubt(next *Ring) string {
	switch {
	case next.cluster != r.cluster:
		return fmt.Sprintf("it belongs to cluster %s", next.cluster)
	case len(next.shards) != len(r.shards):
		return fmt.Sprintf("it has %d shards, not %d", len(next.shards), len(r.shards))
	case !r.Foresees(next.epoch):
		return fmt.Sprintf("its epoch %d is too far ahead of %d", next.epoch, r.epoch)
	}
	return ""
}

// After returns a copy of r with epoch e+1. e must not be older than the epoch of r.
func (r *Ring) After(e Epoch) *Ring {
	n := r.clone()
	n.epoch = e + 1
	return n
}
