package move

import (
	"time"

	"github.com/ringfence/ringfence/ring"
)

// The times of shards that go back to the nodes that the ring prefers.
const (
	readyTime = 3 * time.Second  // how long the preferred node must have been able to take it
	holdFirst = 30 * time.Second // minimum time between two returns; doubles each time
)

// Return decides when a shard goes back to the node that the ring prefers. Without its delays, a
// node on a flapping network would keep gaining and losing shards. The zero value is ready to use.
type Return struct {
	preferred bool // see Prefer
	able      bool
	since     time.Duration // since when the preferred node has been able to take the shard
	damper    ring.Damper
}

// Prefer notes that a newer ring prefers a different node. The shard goes there as soon as that
// node is able: the planner of rings has waited already.
func (r *Return) Prefer() { r.preferred = true }

// Due reports whether the shard goes back now, which then counts as done. able says that the
// preferred node can take it.
func (r *Return) Due(now time.Duration, able bool) bool {
	switch {
	case !able:
		r.able = false
		return false
	case r.preferred:
		r.preferred = false
		return true
	case !r.able:
		r.able, r.since = true, now
		return false
	case now-r.since < readyTime || r.damper.Holds(now):
		return false
	}
	r.damper = r.damper.Moved(now, holdFirst)
	return true
}
