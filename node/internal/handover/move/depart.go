package move

import "time"

// trialTime is how long a node that stops or leaves still admits all calls to a shard, so that
// objects can prove to be quiet. Work that begins meanwhile has almost the whole time.
const trialTime = 1500 * time.Millisecond

// departure is the state of a move by a node that stops or leaves.
type departure struct {
	departs bool
	trial   time.Duration // see trialTime
	hadWork bool          // the shard has had long work other than timers
}

// Depart returns a move whose partial pause begins almost at once, for a node that stops or leaves.
// Otherwise the node would keep beginning work that has ever less time to finish.
//
// For a move of Stop, that pause lasts until the limit: but see Due. A move of Spare has no limit.
// Since the node must get away, it becomes a move of Stop if an event outlasts young work.
func (m Move) Depart() Move {
	total := m.young
	if m.stop {
		total = 2 * (m.limit - m.half)
	}
	m.departs = true
	m.trial = min(trialTime, total/10)
	return m
}

// Watches reports whether the move has partial pauses, and so needs the facts about slow calls.
func (m *Move) Watches() bool { return m.Spares() || m.departs }

// Due returns the deadline before which a call must not wait for the partial pause; 0: none. A stop
// cannot give its pause up for one impatient call, so it lets only that call run. The call keeps
// the time that the longest event has needed, unless such an event would be cancelled anyway.
func (m *Move) Due(now time.Duration) time.Duration {
	switch {
	case !m.stop:
		return 0
	case now+m.longest < m.limit:
		return now + m.longest + deadlineMargin
	}
	return now + deadlineMargin
}

// Brief returns the length of the events that a stop lets finish by the pause in its second half,
// with a margin. It is 0 for other moves.
func (m *Move) Brief() time.Duration {
	if !m.stop {
		return 0
	}
	return max(0, m.limit-m.half-2*stopMargin)
}

// waitsOnlyForTimers reports whether a stop may do without its partial pause. Callers should not
// wait for timers, and the second half pauses in time for brief events. But after other long work,
// the waiting calls would begin more of it, too late to finish.
func (m *Move) waitsOnlyForTimers(f Facts) bool {
	m.hadWork = m.hadWork || (f.Young || f.Old) && !f.OnlyTimers
	return f.OnlyTimers && !m.hadWork && m.longest <= m.Brief()
}

// firstPeriod returns the time until a move of Spare first cuts old work.
func (m *Move) firstPeriod() time.Duration {
	if m.departs {
		return m.trial + m.young + stopMargin
	}
	return period(m.young)
}

// stepLeave turns a leave into a stop once an event has shown that it may never end.
func (m *Move) stepLeave(now time.Duration, f Facts) {
	if m.departs && m.Spares() && f.Oldest >= min(m.young, most*Long) {
		stop := Stop(now, now+m.young)
		stop.departs = true
		stop.waited = m.waited
		*m = stop
	}
}
