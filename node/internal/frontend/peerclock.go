package frontend

import (
	"sync/atomic"
	"time"
)

// peerClock tells how long the calls of one connection were on their way.
//
// A call that arrives after its deadline must not run. Its caller has given up and gone on, so it
// would overwrite later work. Wall clocks differ, so a client counts from its dial instead, and the
// node takes the quickest message so far for one without delay.
//
// Only the reader of the connection calls advance and delay.
type peerClock struct {
	zero    time.Time     // when the peer began to count, at the latest
	sent    time.Duration // when it sent its last call; 0 if it does not say
	doubted atomic.Bool
}

// clockSlack covers the rounding of a call's times to milliseconds.
const clockSlack = 2 * time.Millisecond

// advance notes the transport.Call.SentMillis of the next call.
func (p *peerClock) advance(millis uint64) {
	if millis > 0 {
		p.sent = time.Duration(millis) * time.Millisecond
	}
}

// delay returns how long the last call took at least, if it arrives now.
func (p *peerClock) delay(now time.Time) time.Duration {
	if p.sent == 0 {
		return 0
	}
	delay := now.Sub(p.zero) - p.sent
	if delay < 0 || p.doubted.Load() {
		p.doubted.Store(false)
		p.zero, delay = now.Add(-p.sent), 0
	}
	return max(0, delay-clockSlack)
}

// reset takes the last call for one without delay. Without it, all calls of a peer whose clock is
// slow, or stood still while its machine slept, would seem late forever.
func (p *peerClock) reset() { p.doubted.Store(true) }
