package group

import (
	"time"
)

// Timing holds a group's intervals and timeouts. All nodes in a cluster must use the same values.
type Timing struct {
	Tick           time.Duration // length of a tick
	HeartbeatTicks int           // interval between the leader's heartbeats
	ElectionTicks  int           // a follower waits 1 to 2 times this long before campaigning
	CommitTicks    int           // the token ends if a batch is not applied within this time
	// Promise is how long a follower's promise to its leader lasts, measured by the follower's
	// clock.
	Promise time.Duration
	Drift   float64       // clocks run at rates between 1-Drift and 1+Drift
	Margin  time.Duration // subtracted from the lease in addition to the drift
}

// LANTiming suits nodes on the same local network. Elections start after 400 to 800 ms.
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

// Lease returns how long a leader may rely on a promise, measured by its own clock from when it
// sent the request. It is shorter than Promise because the follower's clock may run fast while the
// leader's runs slow.
func (t Timing) Lease() time.Duration {
	return time.Duration(float64(t.Promise)*(1-t.Drift)/(1+t.Drift)) - t.Margin
}

// Election returns the shortest silence after which a follower considers its leader dead.
func (t Timing) Election() time.Duration { return time.Duration(t.ElectionTicks) * t.Tick }

// Hold returns how long a mark delays replies if it is not lifted. See [Group.Mark].
func (t Timing) Hold() time.Duration { return 2 * t.Tick }
