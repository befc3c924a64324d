package move

import "time"

const (
	growEvery  = 2 * time.Second // Long and Pause double after each such time
	doublings  = 16              // at most, so that no time overflows
	restFactor = 4               // a rest is so many times the pause before it
)

// growth lengthens the pauses of a move. Under steady events of a second there is no instant
// without an event older than Long, so with fixed times the shard would never move.
type growth struct {
	maxPause   time.Duration // 0: the times are fixed
	waited     time.Duration // see Move.Waited
	stepped    time.Duration // time of the last Step
	able       bool          // Facts.Able then
	drains     int           // Drain actions in an unbroken series
	shortUntil time.Duration // the times do not grow before this: see Facts.Lingers
}

// UpTo returns a move of Begin whose Long and Pause grow up to maxPause.
func (m Move) UpTo(maxPause time.Duration) Move {
	m.maxPause = maxPause
	return m
}

// Insist returns a move of Begin that is not dropped while another node can take the shard.
func (m Move) Insist() Move {
	m.insists = true
	return m
}

// Waited returns for how long another node has been able to take the shard.
func (m *Move) Waited() time.Duration { return m.waited }

// noteFacts updates the growth and the limit at the start of a Step.
func (m *Move) noteFacts(now time.Duration, f Facts) {
	if m.able {
		m.waited += now - m.stepped
	}
	m.stepped, m.able = now, f.Able
	if !f.Able || f.Paused {
		m.drains = 0
	}
	if f.Able && m.insists {
		m.limit = now + Patience
	}
	// A long pause for a stream would be in vain, and the rest after it would miss the end of the
	// Grace. The margin covers a client that reopens its stream as soon as it is cut off.
	const memory = lateGrace + 2*Rest
	switch {
	case m.Spares() && (f.Lingers || f.Oldest > m.maxPause):
		m.shortUntil = now + memory
	case f.Lingers:
		m.shortUntil = min(now+memory, m.grace.lastDeadline())
	}
}

// growTime returns the present value of Long or Pause.
func (m *Move) growTime(first time.Duration) time.Duration {
	switch {
	case m.maxPause == 0:
		return first
	case m.isPartial:
		return min(slowTime, m.maxPause)
	case m.stepped < m.shortUntil:
		return min(first, m.maxPause)
	}
	return min(first<<min(m.waited/growEvery, doublings), m.maxPause)
}

// growCalls returns Calls for the next Drain. Only Drain actions measure the age of events, so an
// event from before the series stays long. Otherwise an endless event would look young after each
// rest, and cause one pause after another.
func (m *Move) growCalls() int {
	return max(1, min(int(m.growTime(Long)/Long), m.drains, most))
}

// restAfterPause schedules the next Drain after a pause that was in vain.
func (m *Move) restAfterPause(now time.Duration) {
	rest := Rest
	if !m.stop && !m.isPartial {
		rest = max(Rest, restFactor*(min(now, m.until)-m.since))
	}
	m.paused, m.next = false, now+rest
	// Without a new Grace, each stream that begins during a long rest would be cut off at once.
	if !m.Spares() && rest > Rest && m.next > m.grace.lastDeadline() {
		m.graced = false
	}
}
