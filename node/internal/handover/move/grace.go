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

// Grace says until when work that outlasts its event counts as an event. It is bounded, because a
// stream may never end.
type Grace struct {
	end   time.Duration
	young time.Duration // see Move.Spare
}

// StopGrace returns the Grace on a node that stops at limit.
func StopGrace(limit time.Duration) Grace { return Grace{end: limit - stopMargin} }

// End returns until when work counts that has begun long before.
func (g Grace) End() time.Duration { return g.end }

// period returns the time between two cuts of a move that spares young work. It leaves a client
// lateGrace to reopen its stream, so that the next cut finds that old.
func period(young time.Duration) time.Duration { return max(graceTime, young+lateGrace) }

// Deadline returns until when work counts that has begun at a time.
func (g Grace) Deadline(began time.Duration) time.Duration {
	if g.young == 0 {
		return min(max(g.end, began+lateGrace), g.end+lateGrace)
	}

	// The rule: young work is never cut. Otherwise a move that nobody needs now would destroy
	// answers that even a stop of the node lets finish.
	p := period(g.young)
	missing := max(0, max(began, 0)+g.young-g.end)
	return g.end + (missing+p-1)/p*p
}

// lastDeadline returns the time from which no work counts, unless young work is spared.
func (g Grace) lastDeadline() time.Duration { return g.end + lateGrace }

// NextGrace reports whether a Grace begins now. Call it before each Drain, DrainNow and Resume.
//
// If other events keep a sick node's shard beyond a Grace, another one begins. Otherwise every new
// stream would be cut off at once, for as long as the move waits.
func (m *Move) NextGrace(now time.Duration) (g Grace, begins bool) {
	switch {
	case m.isCutMoved:
		m.isCutMoved = false
	case m.graced && (m.stop || m.Spares() || now < m.grace.Deadline(now)+2*Rest):
		return m.grace, false
	case m.stop:
		m.grace = StopGrace(m.limit)
	case m.Spares():
		m.grace = Grace{end: now + m.firstPeriod(), young: m.young}
		m.firstCut = m.grace.end
		m.cut = m.grace.end
	default:
		m.grace = Grace{end: now + graceTime}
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
