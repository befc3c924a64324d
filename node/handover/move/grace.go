package move

import "time"

// The times of work that outlasts its event, such as a stream: see Grace.
const (
	graceTime = 30 * time.Second
	// lateGrace is for work that begins just before the end of a Grace, or after it.
	lateGrace = 5 * time.Second
	// stopMargin is the part of a stop that is left for an orderly hand-over after the Grace.
	stopMargin = time.Second
)

// Grace is the time until which work that outlasts its event counts as an event. It is bounded,
// because a stream may never end.
type Grace time.Duration

// StopGrace returns the Grace on a node that stops at limit.
func StopGrace(limit time.Duration) Grace { return Grace(limit - stopMargin) }

// Deadline returns until when work counts that has begun at a time.
func (g Grace) Deadline(began time.Duration) time.Duration {
	end := time.Duration(g)
	return min(max(end, began+lateGrace), end+lateGrace)
}

// lastDeadline returns the time from which no work counts.
func (g Grace) lastDeadline() time.Duration { return time.Duration(g) + lateGrace }

// NextGrace reports whether a Grace begins now. Call it before each Drain, DrainNow and Resume.
//
// If other events keep the shard beyond a Grace, another one begins. Otherwise every new stream
// would be cut off at once, for as long as the move waits.
func (m *Move) NextGrace(now time.Duration) (g Grace, begins bool) {
	switch {
	case m.graced && (m.stop || now < m.grace.Deadline(now)+2*Rest):
		return m.grace, false
	case m.stop:
		m.grace = StopGrace(m.limit)
	default:
		m.grace = Grace(now + graceTime)
	}
	m.graced = true
	return m.grace, true
}

// PausesFor returns the ages of work for which a Drain becomes a DrainNow, if there are any.
//
// One endless stream keeps a shard served until the end of a stop, which would cut off all work
// that has begun just before. So a shard in which work of some seconds keeps beginning is paused
// in time. Shorter work ends within stopMargin.
func (m *Move) PausesFor(now time.Duration) (least, most time.Duration, ok bool) {
	return stopMargin, lateGrace, m.stop && now >= max(m.half, m.limit-stopMargin-lateGrace)
}
