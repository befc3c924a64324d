package group

import (
	"time"
)

// Timing holds the intervals and timeouts of a group. All nodes of a cluster must use the same
// values.
type Timing struct {
	Tick           time.Duration // length of a tick
	HeartbeatTicks int           // the leader sends heartbeats this often
	ElectionTicks  int           // a follower waits 1 to 2 times this long before it campaigns
	CommitTicks    int           // the token ends if a batch is not applied within this time
	// Promise is how long a follower's promise to its leader holds, by the follower's clock.
	Promise time.Duration
	Drift   float64       // clocks run at rates between 1-Drift and 1+Drift
	Margin  time.Duration // subtracted from a lease, besides the drift
}

// LANTiming is for nodes that share a network: elections begin after 400 to 800 ms.
var LANTiming = Timing{
	Tick:           50 * time.Millisecond,
	HeartbeatTicks: 2,
	ElectionTicks:  8,
	CommitTicks:    600,
	Promise:        400 * time.Millisecond,
	Drift:          0.01,
	Margin:         20 * time.Millisecond,
}

// SlowTiming is five times slower than LANTiming, except that the commit timeout stays 30 seconds.
var SlowTiming = Timing{
	Tick:           250 * time.Millisecond,
	HeartbeatTicks: 2,
	ElectionTicks:  8,
	CommitTicks:    120,
	Promise:        2 * time.Second,
	Drift:          0.01,
	Margin:         100 * time.Millisecond,
}

// Lease is how long a leader may rely on a promise, by its own clock, from the moment at which it
// sent the request. It is shorter than Promise, because the follower's clock may run fast and the
// leader's slow.
func (t Timing) Lease() time.Duration {
	return time.Duration(float64(t.Promise)*(1-t.Drift)/(1+t.Drift)) - t.Margin
}

// Election is the shortest silence after which a follower considers its leader dead.
func (t Timing) Election() time.Duration { return time.Duration(t.ElectionTicks) * t.Tick }

// Hold is how long a mark holds replies back if no lift comes: see Group.Mark.
func (t Timing) Hold() time.Duration { return 2 * t.Tick }
