package move

import "time"

const (
	// slowTime is the age from which an event marks its method as slow. It also replaces Long and
	// Pause during a partial pause.
	slowTime = 5 * Long
	// SlowCalls is slowTime as a number of Drain actions.
	SlowCalls = int(slowTime / Long)
	// deadlineMargin is what a paused call keeps for its way to the next owner.
	deadlineMargin = 2 * time.Second
)

// sparing is the state of a move that cuts no young work.
type sparing struct {
	young      time.Duration // 0: see Move.Spare
	longest    time.Duration // the highest Facts.Oldest since the last time for a partial pause
	isPartial  bool          // slow calls wait
	from, till time.Duration // of the present or next partial pause; 0 before the first is planned
}

// Spare returns a move of Begin that cuts no work younger than young. Older work is cut only when
// nothing else keeps the shard: see stepCut.
//
// Under steady long work, such a shard would never be quiet. So if the first period has not been
// enough, a partial pause begins: only slow calls wait, and quiet objects are served. It begins so
// early that all work from before it is old at the end of the period. It ends in vain after that,
// or as soon as a waiting call would be left with less time than the longest event has needed.
func (m Move) Spare(young time.Duration) Move {
	m.young = young
	return m
}

// Spares reports whether this is a move of Spare.
func (m *Move) Spares() bool { return m.young > 0 }

// PausesSlowCalls reports whether a partial pause is in progress after the last Step.
func (m *Move) PausesSlowCalls() bool { return m.isPartial }

// stepPartial begins and ends partial pauses.
func (m *Move) stepPartial(now time.Duration, f Facts) {
	m.longest = max(m.longest, f.Oldest)
	if m.stop {
		m.isPartial = !m.waitsOnlyForTimers(f) && m.departs && f.Able && m.waited >= m.trial
	}
	if !m.Spares() || !m.graced {
		return
	}
	isUrgent := f.Deadline != 0 && now+m.longest+deadlineMargin >= f.Deadline
	// Events are never cut, so a pause for one that may not end in time would be in vain.
	isVain := !f.Able || m.longest >= min(m.young, most*Long)

	switch {
	case m.till == 0 && m.departs:
		m.planPartialUntil(m.grace.end)
	case m.till == 0:
		m.planPartial(m.grace.end)
	case now < m.from:
	case now < m.till && !isUrgent && !isVain:
		m.isPartial = true
	default:
		m.planPartial(now + restFactor*(min(now, m.till)-m.from) + Rest)
	}
}

// planPartial ends a partial pause, and plans the next one for no sooner than earliest.
func (m *Move) planPartial(earliest time.Duration) {
	m.planPartialUntil(m.grace.Deadline(earliest + stopMargin))
}

// planPartialUntil plans a partial pause for the period that ends at end. An event may open its
// stream a moment after it has begun, and must not miss the period.
func (m *Move) planPartialUntil(end time.Duration) {
	m.from = end - m.young - stopMargin
	m.till = end + stopMargin
	m.isPartial = false
	m.longest = 0
}
