package ring

import "time"

const (
	dampMost   = 16               // the longest hold, in multiples of the first
	dampForget = 10 * time.Minute // of calm after a hold; then the next hold is the first again
)

// Damper slows down the repeated moves of one shard. After each move the shard stays for a hold,
// which doubles from move to move. Without it, a node whose network flaps would get and lose its
// shards again and again. The zero value has seen no move.
type Damper struct{ until, hold time.Duration }

// Holds reports whether the shard must still stay.
func (d Damper) Holds(now time.Duration) bool { return now < d.until }

// Moved returns the state after a move. first is the hold after a calm time.
func (d Damper) Moved(now, first time.Duration) Damper {
	hold := min(2*d.hold, dampMost*first)
	if hold == 0 || now >= d.until+dampForget {
		hold = first
	}
	return Damper{now + hold, hold}
}
