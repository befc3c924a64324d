package js

import "time"

const (
	burstCalls = 64 // a step with more calls is a burst, which begins with so many
	burstPause = 100 * time.Millisecond
)

// burst paces the calls of one step by the size of their replies, so that those fit into
// callWindow. Thousands of large replies at once would overflow the connection between two nodes,
// and fail the calls of all other objects on it.
//
// Small replies soon lift the limit. So does silence, because the calls in flight may be long
// polls, or wait for a later call. instance.mu guards the fields.
type burst struct {
	inFlight int
	expected int           // bytes of a reply
	pause    time.Duration // of silence, after which twice as many calls may be in flight
	turn     chan struct{} // held by the call that waits
	replied  chan struct{} // wakes that call
}

// newBurst returns nil for few calls.
func newBurst(calls int) *burst {
	if calls <= burstCalls {
		return nil
	}
	return &burst{expected: callWindow / burstCalls, pause: burstPause,
		turn: make(chan struct{}, 1), replied: make(chan struct{}, 1)}
}

// enterBurst reports whether the call has a place in its burst, or needs none. Call it and
// leaveBurst with instance.mu held.
func (c *outCall) enterBurst() bool {
	b := c.burst
	if b != nil && !c.inBurst && b.inFlight*b.expected < callWindow {
		b.inFlight++
		c.inBurst = true
	}
	return b == nil || c.inBurst
}

func (c *outCall) leaveBurst(replySize int) {
	if !c.inBurst {
		return
	}
	b := c.burst
	b.inFlight--
	b.expected = max(replySize, b.expected-b.expected/8)
	if replySize > smallValue { // the size is no guess any more
		b.pause = stallTime
	}
	notify(b.replied)
}

func (c *outCall) awaitBurst() {
	b := c.burst
	if b == nil || c.inBurst {
		return
	}
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	for !c.enterBurst() {
		if !c.in.awaitReply(b.replied, b.pause) {
			b.expected /= 2
		}
	}
}
