package move

import "time"

// The times of the protocol.
const (
	// Long is how long an event may have been running when its shard is paused. A longer one is
	// unlikely to end within Pause.
	Long = 100 * time.Millisecond
	// Pause is the longest time that a shard accepts no new events, except in the second half of a
	// stop. It bounds the delay that callers see. Move.UpTo lets Long and Pause grow.
	Pause = 250 * time.Millisecond
	// Rest is how long a shard is served at least after a pause that did not lead to a hand-over.
	Rest = time.Second
	// Patience is how long a move is retried if the node is not stopping.
	Patience = 10 * time.Minute

	look = 20 * time.Millisecond // between two checks for a node that can take the shard
	most = 250                   // upper bound of Calls; fits in a byte
)

// Facts describe the current state of a Move's shard.
type Facts struct {
	Able   bool // another node can take the shard now
	Hope   bool // if not: the shard should still move, and a node may be able to take it soon
	Paused bool // the shard accepts no new events
	Quiet  bool // no event runs, and all its writes and replies are safe
	// Lingers says that a stream or promise has been open for longer than the longest pause.
	Lingers bool
	// Young and Old say that there is long work of that kind which Spare keeps, or may cut.
	Young, Old bool
	// OnlyTimers says that distant timers are the only such work.
	OnlyTimers bool
	// Oldest is the age of the oldest event, without such work. It matters only if Watches is true.
	Oldest time.Duration
	// Deadline is the first one of the calls that a partial pause, or Flee, keeps queued; 0: none.
	Deadline time.Duration

	// The rest matters only to Flee.
	Idle  bool // no event runs, but writes and replies may still wait
	Harms bool // calls fail because this node owns the shard
	Unfit bool // no event should begin on this node
}

// Action is a step that the caller performs for a Move.
type Action uint8

const (
	Wait     Action = iota // nothing
	Drain                  // pause once no long event runs (see Move.Calls); repeats every Long
	DrainNow               // pause the shard, whatever runs
	Resume                 // accept events again
	Pass                   // hand the shard over; ends the move
	Cancel                 // cancel what still runs, then hand the shard over; ends the move
	Drop                   // accept events again and keep the shard; ends the move
)

func (a Action) String() string {
	return [...]string{"wait", "drain", "drain now", "resume", "pass", "cancel", "drop"}[a]
}

// Move is the hand-over of one shard. All times count from a moment that the caller chooses, on a
// monotonic clock.
type Move struct {
	limit  time.Duration
	stop   bool          // cancel running events at the limit
	half   time.Duration // of a stop: from then on a pause lasts until the limit
	old    int           // Calls from then on
	calls  int
	next   time.Duration // when Drain is due
	paused bool
	since  time.Duration // start of the pause
	until  time.Duration // end of the pause
	grace  Grace
	graced bool // grace is set

	growth
	flight
	sparing
	departure
	cutting
	insists bool // see Insist
}

// Begin begins a move by a node that keeps running. It cancels nothing.
func Begin(now time.Duration) Move { return Move{limit: now + Patience} }

// Stop begins a move by a node that stops at limit, which is the same for all its shards.
func Stop(now, limit time.Duration) Move {
	half := max(0, limit-now) / 2
	return Move{limit: limit, stop: true, half: now + half,
		old: min(max(1, int(half/Long)*3/4), most)}
}

// Calls returns the parameter of the Drain action: an event is long once more than this many Drain
// actions have found it running.
func (m *Move) Calls() int { return m.calls }

// Step returns what to do now, and when to call Step again if the facts do not change before.
func (m *Move) Step(now time.Duration, f Facts) (do Action, again time.Duration) {
	m.noteFacts(now, f)
	m.stepLeave(now, f)
	m.stepPartial(now, f)
	m.stepCut(now, f)
	if f.Paused && !m.paused {
		m.since, m.until = now, now+m.growTime(Pause)
	}
	m.paused = f.Paused
	if m.flees && f.Able {
		return m.stepFlight(now, f)
	}
	do, again = m.stepPlanned(now, f)
	if m.isPartial { // a call with little time may arrive
		again = min(again, now+Long)
	}
	if m.cut != 0 {
		again = min(again, m.cut-cutLead)
	}
	return do, again
}

func (m *Move) stepPlanned(now time.Duration, f Facts) (do Action, again time.Duration) {
	late := m.stop && now >= m.half
	// A last pause lets short events end by themselves before the limit.
	last := m.stop && now >= m.limit-Pause
	m.calls = m.growCalls()
	if late {
		m.calls = m.old
	}
	switch {
	case !f.Able && (!f.Hope || now >= m.limit):
		return Drop, now
	case f.Paused && (!f.Able || now >= m.until && !late):
		m.restAfterPause(now)
		return Resume, m.sooner(now, m.next)
	case !f.Able:
		return Wait, m.sooner(now, now+look)
	case f.Paused && f.Quiet:
		return Pass, now
	case m.stop && now >= m.limit:
		return Cancel, now
	case f.Paused && late:
		return Wait, m.limit
	case f.Paused:
		return Wait, m.sooner(now, m.until)
	case now >= m.limit:
		return Drop, now
	case last:
		return DrainNow, m.limit
	case now < m.next && !late:
		return Wait, m.sooner(now, m.next)
	}
	m.next = now + Long
	m.drains++
	return Drain, m.sooner(now, m.next)
}

// sooner returns t, or the next moment before it at which the decision changes.
func (m *Move) sooner(now, t time.Duration) time.Duration {
	last := m.limit - Pause
	if m.stop && now < m.half {
		return min(t, m.half)
	} else if m.stop && now < last {
		return min(t, last)
	} else if now < m.limit {
		return min(t, m.limit)
	}
	return t
}
