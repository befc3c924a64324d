package move

import "time"

const (
	// fleeTime is how long calls must have been failing before a sick node cancels events.
	fleeTime = 12 * time.Second
	// fleePause is how long its last pause may last.
	fleePause = 5 * time.Second
	// harmMemory is the time without a failure after which earlier ones no longer count.
	harmMemory = 30 * time.Second
	// pauseShare is the part of its time, a third, that a queued call may lose in a pause. It needs
	// the rest for a slow commit, or for its way to the next owner.
	pauseShare = 3
	fleeLook   = Long / 2 // between two checks of the deadlines
)

// flight is the state of a move by a sick node.
type flight struct {
	flees               bool
	harmed, forced      bool
	firstHarm, lastHarm time.Duration
}

// Flee begins a move by a sick node. The cure must not cost more than the fault. So while the node
// serves in time, this is a move of Begin that cancels nothing, and whose pauses end before a queued
// call runs out of time. Once calls have kept failing, or the node is unfit, it pauses the shard a
// last time, and cancels what still runs then.
func Flee(now time.Duration) Move {
	m := Begin(now).Insist()
	m.flees = true
	return m
}

// Flees reports whether this is a move of Flee.
func (m *Move) Flees() bool { return m.flees }

// stepFlight is Step for a move of Flee while another node can take the shard.
func (m *Move) stepFlight(now time.Duration, f Facts) (do Action, again time.Duration) {
	m.noteHarm(now, f)
	soon := now + fleeLook
	urgent := f.Deadline != 0 && now-m.since >= (f.Deadline-m.since)/pauseShare
	switch {
	case !f.Paused && m.forced:
		return DrainNow, soon
	case !f.Paused:
	case f.Quiet:
		return Pass, now
	case m.forced && urgent && !f.Idle,
		(m.forced || f.Idle && f.Harms) && now >= m.since+fleePause:
		return Cancel, now
	// If only writes are left, the pause is not in vain. Queued calls would wait for them anyway.
	case m.forced || f.Idle:
		return Wait, soon
	case urgent:
		m.until = min(m.until, now)
	}
	do, again = m.stepPlanned(now, f)
	return do, min(again, soon)
}

func (m *flight) noteHarm(now time.Duration, f Facts) {
	if f.Harms {
		if !m.harmed || now-m.lastHarm > harmMemory {
			m.firstHarm = now
		}
		m.harmed, m.lastHarm = true, now
	}
	m.forced = f.Unfit || m.harmed && m.lastHarm-m.firstHarm >= fleeTime &&
		now-m.lastHarm <= fleePause
}
