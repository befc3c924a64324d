package pace

import (
	"cmp"
	"time"
)

// Bounds of the bytes in flight to one node.
const (
	minWindow   = 32 << 10
	firstWindow = 128 << 10
	maxWindow   = 3 << 20 // below a connection's send buffer, which drops what does not fit
)

const (
	queueTime  = 4 * time.Millisecond // see window.slack
	waryRounds = 3

	// See window.probe.
	probePeriod = 4 * time.Second
	probeTime   = 50 * time.Millisecond
	probeRounds = 2
)

// window estimates how many bytes should be in flight: what the link delivers in its base round
// trip and some slack, and minWindow more. That surplus gives equal shares to senders with a common
// bottleneck, as in FAST TCP. The window grows at once, and shrinks only after a whole round trip
// of delays, by half at most. So a pause of either node costs little.
type window struct {
	bytes int64         // 0 until the first sample
	base  time.Duration // the round trip without a queue

	roundAt time.Duration // the round ends with the first sample that was sent since
	best    int64         // the highest estimate of this round
	wary    int           // rounds left in which the window does not double, after a queue
	queued  bool          // there was a queue since the last probe
	probing int           // rounds left of a probe
	held    int64         // of the window, after a probe: all of it at once would be a queue
}

// sample is what the acknowledgement of a mark shows.
type sample struct {
	sent, now time.Duration
	flight    int64 // bytes in flight when the mark was sent
	freed     int64 // bytes that were acknowledged together
}

func (w *window) size() int64 { return cmp.Or(w.bytes, firstWindow) }

// piece returns how many bytes a group sends in one turn.
func (w *window) piece() int64 { return min(max(w.size()/8, minWindow/4), 128<<10) }

// limit returns the bytes in flight at which the lines wait.
func (w *window) limit() int64 {
	if w.probing > 0 {
		return minWindow / 4
	}
	return max(w.size()-w.held, minWindow)
}

// slack returns how long bytes may queue on their way.
func (w *window) slack() time.Duration { return queueTime + w.base/8 }

func (w *window) observe(s sample) {
	rtt := s.now - s.sent
	if w.bytes == 0 || rtt < w.base {
		w.bytes, w.base = w.size(), rtt
	}
	w.probe(s)
	delayed := rtt > w.base+w.slack()/2
	estimate := w.bytes
	switch {
	case w.probing > 0:
		w.held = w.bytes * 2 / 3
	case w.held > 0:
		w.held = max(w.held-s.freed/2, 0)
	// A full link delivers piece by piece. If most of the flight is acknowledged at once, a node
	// was short of CPU while the link was idle, and a smaller window would only slow it further.
	case s.freed > s.flight/2, !delayed && w.wary == 0:
		estimate = max(estimate, 2*s.flight)
	case !delayed:
		estimate = max(estimate, s.flight+s.flight/4)
	case s.freed > s.flight/3:
	default:
		estimate = s.flight*int64(w.base+w.slack())/int64(rtt) + minWindow
		w.wary, w.queued = waryRounds, true
	}
	w.best = min(max(w.best, estimate), maxWindow)
	w.bytes = max(w.bytes, w.best)
	if s.sent >= w.roundAt {
		w.endRound(s.now)
	}
}

// probe lets the queue drain now and then, and measures base again: the link itself may have become
// longer. All senders do that at the same times of day. Otherwise those with a common bottleneck
// would each take the others' queue for distance, and add their own to it.
func (w *window) probe(s sample) {
	if w.queued && s.sent/probePeriod != s.now/probePeriod {
		w.queued = false
		w.probing = probeRounds
		w.base = s.now - s.sent
		w.roundAt = s.now
	}
}

func (w *window) endRound(now time.Duration) {
	w.bytes, w.best, w.roundAt = max(w.best, w.bytes/2), 0, now
	switch {
	case w.probing == 0:
		w.wary = max(w.wary-1, 0)
	case w.probing > 1 || now%probePeriod > probeTime:
		w.probing--
	}
}
