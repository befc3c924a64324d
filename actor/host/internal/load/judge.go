package load

import (
	"math"
	"time"
)

// Verdict says what becomes of a queued event.
type Verdict uint8

const (
	Keep    Verdict = iota
	TooLate         // the object has too much to do
	Stuck           // the event's time has run out behind a single other event, or in a pause
)

// Never is later than all times.
const Never = time.Duration(math.MaxInt64)

// overload is the evidence that the object has more calls than it can serve.
type overload struct {
	// budget is the time that the calls had which were refused or late. That proves nothing about
	// calls with more time: one impatient caller must not get a patient burst refused.
	budget       time.Duration
	wary         int           // for so many more calls, the Meter expects slow runs
	since, until time.Duration // of the present run of refusals
	refused      int
}

const (
	waryCalls = 128
	// The queue shrinks by 1/shrinkShare of the time that passes. At once, it would have to refuse
	// everybody for a while.
	shrinkShare = 32
	// A queue of less than shortQueue calls runs empty by chance, and the object would idle.
	shortQueue = 10
)

func (k *Ticket) budget() time.Duration { return k.deadline - k.arrived }

// isTimed reports whether a caller waits for the event until a deadline.
func (k *Ticket) isTimed() bool { return k.deadline != 0 && !k.method.message }

// IsMoreUrgent reports whether k and other are calls that can still be in time, and k's deadline is
// earlier. Either may be nil.
func (k *Ticket) IsMoreUrgent(other *Ticket, now time.Duration) bool {
	return k != nil && other != nil && k.isTimed() && other.isTimed() && now < k.deadline &&
		k.deadline < other.deadline
}

// WorkedLate reports whether the event that has ended did much of its work after a wait outside.
func (k *Ticket) WorkedLate() bool { return k.later > k.held/4 }

// reserve returns the time for an answer to reach the caller.
func (k *Ticket) reserve() time.Duration {
	return min(max(k.budget()/100, 8*time.Millisecond), 250*time.Millisecond, k.budget()/8)
}

// slight returns the delay that a call must bear. If it is late by less, the load is not to blame.
func (k *Ticket) slight() time.Duration { return k.budget() / 8 }

func (o *overload) concerns(k *Ticket) bool { return k.budget()-k.budget()/5 <= o.budget }

// noteMiss notes a call that was refused or late. It reports whether that counts.
func (o *overload) noteMiss(k *Ticket, now time.Duration) bool {
	if now >= o.until {
		o.budget, o.since = 0, now
	}
	o.budget, o.wary = max(o.budget, k.budget()), waryCalls
	return k.budget() >= o.budget-o.budget/5
}

func (m *Meter) noteEnd(k *Ticket, now time.Duration) {
	if !k.isTimed() {
		return
	}
	if now >= m.overload.until {
		m.overload.wary = max(m.overload.wary-1, 0)
	}
	if now-k.arrived-k.span > k.slight() && now+m.gate.summarize().mean > k.deadline {
		m.overload.noteMiss(k, now)
	}
}

func (m *Meter) refuse(k *Ticket, now time.Duration) Verdict {
	if m.NoteRefusal(); m.overload.noteMiss(k, now) {
		m.overload.until = now + k.budget()
	}
	return TooLate
}

// NoteRefusal counts a refused call. The Meter counts those of its own verdicts.
func (m *Meter) NoteRefusal() { m.overload.refused++ }

// Refused returns how many calls were refused.
func (m *Meter) Refused() int { return m.overload.refused }

// IsOverloaded reports whether calls have been refused or late recently.
func (m *Meter) IsOverloaded() bool { return m.overload.wary > 0 }

func (m *Meter) isWaryOf(k *Ticket) bool {
	return m.IsOverloaded() && m.overload.concerns(k) && !mutNeverWary()
}

// isLate reports whether a call misses its deadline if others hold it up for wait more.
func (m *Meter) isLate(k *Ticket, wait time.Duration, wary bool, now time.Duration) bool {
	if now-k.arrived+wait <= k.slight() {
		return false
	}
	span, gate := k.method.span.summarize(), m.gate.summarize()
	need := span.shortest + gate.shortest
	if k.method.isStale(now) {
		need = 0
	} else if wary {
		need = span.long + gate.long
	}
	return now+wait+need+k.reserve() > k.deadline
}

// believes reports whether the real wait of the oldest queued call confirms a forecast for k.
func believes(k, oldest *Ticket, now time.Duration) bool {
	return now-oldest.arrived >= k.budget()/2 || mutTrustsEstimates()
}

// JudgeArrival judges the event that has just arrived. oldest is the first of the queued calls.
func (m *Meter) JudgeArrival(k, oldest *Ticket, now time.Duration) Verdict {
	o := &m.overload
	refusing := now < o.until && o.concerns(k)
	if !k.isTimed() || !refusing && !believes(k, oldest, now) {
		return Keep
	}
	var calls, messages Work
	for _, x := range m.methods {
		switch {
		case x.message:
			messages.add(&x.held, x.queued)
		case x == k.method:
			calls.add(&x.held, x.queued-1)
		default:
			calls.add(&x.held, x.queued)
		}
	}
	wait, tooLong := calls.atLeast(), false
	// Without a low estimate, the mean may come from a single slow run.
	if refusing && calls.low > 0 && m.calls.queued > shortQueue {
		wait = calls.mean + min(calls.mean, messages.mean)
		tooLong = wait > max(o.budget-(now-o.since)/shrinkShare, o.budget/2)
	}
	if tooLong || m.isLate(k, wait, refusing, now) {
		return m.refuse(k, now)
	}
	return Keep
}

// JudgeQueued judges an event that waits. ahead has those before it, of which oldest is the first.
func (m *Meter) JudgeQueued(k, oldest *Ticket, ahead *Work, now time.Duration) Verdict {
	if k.deadline == 0 {
		return Keep
	}
	timeUp := k.isTimeUp(now)
	switch message := k.method.message; {
	case timeUp && m.moved <= k.arrived && (!message || now-m.moved > stuckTime):
		return Stuck
	case timeUp && message:
		return TooLate
	case timeUp, !message && believes(k, oldest, now) && m.isLate(k, ahead.atLeast(), false, now):
		return m.refuse(k, now)
	}
	return Keep
}

// isTimeUp is half a reserve early, so that one review serves many events.
func (k *Ticket) isTimeUp(now time.Duration) bool {
	return now >= k.deadline-k.reserve()*3/2 && !mutWaitsToTheEnd()
}

// JudgePaused is JudgeQueued for a call whose whole shard waits. That is no sign of overload, and
// the next owner may be quicker, so the call stays while it has time.
func (k *Ticket) JudgePaused(now time.Duration) Verdict {
	if k.isTimed() && k.isTimeUp(now) {
		return Stuck
	}
	return Keep
}

// NextReview returns when JudgeQueued should see the event next.
func (k *Ticket) NextReview(now time.Duration) time.Duration {
	last := k.deadline - k.reserve()
	switch {
	case k.deadline == 0:
		return Never
	case k.method.message:
		return last
	}
	return min(last, max(k.arrived+k.budget()/2, now+k.budget()/16))
}

// JudgeStart judges an event whose turn has come. eldest is the first of the events in progress,
// and may be nil.
func (m *Meter) JudgeStart(k, eldest *Ticket, now time.Duration) Verdict {
	// The driver itself refuses a call whose deadline has passed.
	if !k.isTimed() || now >= k.deadline {
		return Keep
	}
	var wait time.Duration
	wary := m.isWaryOf(k)
	alone := m.calls.all+m.messages.all == 1
	if !alone && max(m.recentWait(now), now-k.arrived) >= k.budget()/32 && !mutIgnoresBegun() {
		wait = m.forecastReturn(k, eldest, wary, now)
	}
	if m.isLate(k, wait, wary, now) {
		return m.refuse(k, now)
	}
	return Keep
}

// forecastReturn returns how long a call that begins now will wait when it comes back from outside.
// In an interleaved class, any number of calls can begin at once and do their work afterwards. The
// queue is then among the events in progress, where nothing can be refused any more.
func (m *Meter) forecastReturn(k, eldest *Ticket, wary bool, now time.Duration) time.Duration {
	if k.method.timeOutside() == 0 && k.method.later.summarize().mean == 0 {
		return 0
	}
	var begun Work
	for _, x := range m.methods {
		if !x.message && x.begun > 0 && now+x.timeOutside() < k.deadline {
			begun.add(&x.later, x.begun)
		}
	}
	work, turn := begun.low, time.Duration(0)
	if wary { // another event may have just got the turn, too
		work, turn = begun.atMost(), k.method.held.summarize().mean
	}
	// The object works while this call is outside, from when the eldest comes back.
	overlap := k.method.timeOutside()
	if eldest != nil && eldest.state == outside {
		overlap = min(overlap, eldest.span+now-eldest.since)
	}
	return max(work-overlap, 0) + turn
}

func (x *method) timeOutside() time.Duration {
	return x.span.summarize().mean - x.held.summarize().mean
}

// RetryAfter returns when a refused event should come again, if the oldest of its queue has waited
// for so long.
func RetryAfter(waited time.Duration) time.Duration {
	return min(max(waited/2, 50*time.Millisecond), 5*time.Second)
}
