package ring

import "time"

const (
	maxDampFactor  = 16               // the longest hold, as a multiple of the first
	dampResetAfter = 10 * time.Minute // this long after a hold ends, the backoff resets
)

// A Damper applies exponential backoff to a shard's moves. After each move the shard is held in
// place, and the hold doubles with every further move. Without it, a node with a flapping network
// would keep gaining and losing its shards. The zero value represents a shard that has never moved.
type Damper struct{ until, hold time.Duration }

// Holds reports whether the shard must stay where it is for now.
func (d Damper) Holds(now time.Duration) bool { return now < d.until }

// Moved returns the state after a move at time now. The backoff starts at first, and resets to it
// after a long period without moves.
func (d Damper) Moved(now, first time.Duration) Damper {
	hold := min(2*d.hold, maxDampFactor*first)
	if hold == 0 || now >= d.until+dampResetAfter {
		hold = first
	}
	return Damper{now + hold, hold}
}
