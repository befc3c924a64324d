package queue

import (
	"time"

	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/ring/util/turns"
)

// Source says who waits for an event.
type Source uint8

const (
	Client     Source = iota
	Object            // has waited in a line already, and must not stand behind new calls again
	Background        // nobody: a message, an alarm, a schedule or a task
)

// Key names a line.
type Key struct {
	Class, Method string
	Source        Source
	Scripted      bool // its events need a script engine
}

// Ticket is an event's place in a line.
type Ticket struct {
	Key     Key
	Budget  time.Duration // from its arrival to its deadline; 0: it is never refused
	Resumes bool          // it has begun before, so it goes first, and End is not called
	Data    any

	RetryAfter time.Duration // set by a refusal

	node                  list.Node[Ticket]
	line                  *line
	state                 state
	arrived, began, ended time.Duration
}

type state uint8

const (
	waiting    state = iota
	turnedAway       // refused on arrival, and not told yet
	running
	done
)

// HasWaitedLong reports whether the wait of t shows that the shortage lasts.
func (t *Ticket) HasWaitedLong(now time.Duration) bool { return now-t.arrived > longWait }

// Verdict is the result of [Queue.Next].
type Verdict uint8

const (
	Empty  Verdict = iota // no event waits
	Hold                  // events wait, but too many compute: ask again soon
	Begin                 // wake the event, and call NoteYield when it has left the CPU
	Refuse                // the event cannot finish in time
)

// line lasts while it has events that wait or are in progress.
type line struct {
	key              Key
	fresh, resuming  list.List[Ticket]
	waiting, running int
	resumers         int // the length of resuming
	brake
	judge
}

func (l *line) first() *Ticket {
	if n := l.resuming.First; n != nil {
		return n.Value
	}
	return l.fresh.First.Value
}

func (l *line) delay(now time.Duration) (d time.Duration) {
	for _, n := range [...]*list.Node[Ticket]{l.fresh.First, l.resuming.First} {
		if n != nil {
			d = max(d, now-n.Value.arrived)
		}
	}
	return d
}

// Queue has the events that wait for a CPU. The zero value is ready.
type Queue struct {
	lines  map[Key]*line
	shares map[string]int // by class: its lines in which events wait
	order  turns.Order[*line]

	refusals  Stats
	refusedAt time.Duration
}

// Add takes an event. If it has a budget, call Expire after the time that Add returns.
func (q *Queue) Add(t *Ticket, now time.Duration) time.Duration {
	if q.lines == nil {
		q.lines, q.shares = map[Key]*line{}, map[string]int{}
	}
	l := q.lines[t.Key]
	if l == nil {
		l = &line{key: t.Key, judge: judge{since: now}}
		q.lines[t.Key] = l
	}
	t.line, t.arrived, t.node.Value = l, now, t
	switch {
	case t.Resumes:
		l.resuming.PushBack(&t.node)
		l.resumers++
		l.noteStop()
	case l.refusesArrival(t, l.waiting, now):
		l.noteShed(t, now)
		t.state = turnedAway
		return min(t.Budget/16, refusalPause)
	default:
		l.fresh.PushBack(&t.node)
	}
	if l.waiting++; l.waiting == 1 {
		q.shares[l.key.Class]++
		q.askForTurn(l)
	}
	return l.patience(t, now)
}

func (q *Queue) askForTurn(l *line) {
	if l.waiting > 0 {
		q.order.Add(l, int64(l.cost)*int64(q.shares[l.key.Class]))
	}
}

// Next returns the event whose wait is over, or nil.
func (q *Queue) Next(c Crowd, now time.Duration) (*Ticket, Verdict) {
	var held []*line
	defer func() {
		for _, l := range held {
			q.askForTurn(l)
		}
	}()
	for l, ok := q.order.Peek(); ok; l, ok = q.order.Peek() {
		t := l.first()
		if t.Budget > 0 && now-t.arrived > l.patience(t, now) {
			q.Expire(t, now)
			return t, Refuse
		}
		if q.holdsBack(t, c, now) {
			q.order.Remove(l)
			held = append(held, l)
			continue
		}
		q.order.Pop()
		t.state, t.began, l.looks = running, now, 0
		if !t.Resumes {
			l.running++
			l.noteBeginning(now)
		}
		q.remove(t)
		q.askForTurn(l)
		return t, Begin
	}
	if len(held) > 0 {
		return nil, Hold
	}
	return nil, Empty
}

func (q *Queue) holdsBack(t *Ticket, c Crowd, now time.Duration) bool {
	l := t.line
	tooMany := !t.Resumes && l.exceedsRamp(l.running, c.CPUs, now)
	// Below 0, events from before the shortage resume, and any number of those may compute.
	if computing := l.running - l.resumers; computing >= 0 &&
		computing < max(c.CPUs/len(q.lines), 1) {
		return false // the crowd is not this line's
	}
	if !t.Resumes && l.key.Scripted && c.AtEngines >= 4*c.CPUs {
		l.looks = 0
		return true
	}
	return l.yieldsToCrowd(c.Runnable, c.CPUs, now) || tooMany
}

func (q *Queue) remove(t *Ticket) {
	l := t.line
	l.fresh.Remove(&t.node)
	l.resuming.Remove(&t.node)
	if t.Resumes {
		l.resumers--
	}
	if l.waiting--; l.waiting == 0 {
		l.backlogged = false
		q.order.Remove(l)
		if q.shares[l.key.Class]--; q.shares[l.key.Class] == 0 {
			delete(q.shares, l.key.Class)
		}
	}
	q.dropIfIdle(l)
}

func (q *Queue) dropIfIdle(l *line) {
	if l.waiting+l.running == 0 {
		delete(q.lines, l.key)
	}
}

// Expire refuses an event, unless Next has returned it. It reports whether it did.
func (q *Queue) Expire(t *Ticket, now time.Duration) bool {
	if t.state > turnedAway {
		return false
	}
	t.RetryAfter = min(max(t.line.delay(now), 100*time.Millisecond), 5*time.Second)
	if t.state == waiting {
		if now-t.arrived >= t.Budget-t.reserve() {
			t.line.noteMiss(t, now)
		} else {
			t.line.noteShed(t, now)
		}
		q.remove(t)
	}
	t.state = done
	if t.Key.Source != Background {
		s := q.recentRefusals(now)
		q.refusals, q.refusedAt = Stats{Refused: s.Refused + 1, Recent: s.Recent + 1,
			Class: t.Key.Class, Method: t.Key.Method}, now
	}
	return true
}

// NoteYield notes that an event has ended, blocked or been preempted.
func (q *Queue) NoteYield(t *Ticket, now time.Duration) {
	end := now
	if t.state == done {
		end = min(end, t.ended)
	}
	t.line.noteTurn(end-t.began, t.state == done, now)
}

// End notes the end of an event that has begun.
func (q *Queue) End(t *Ticket, now time.Duration) {
	l := t.line
	t.state, t.ended = done, now
	l.run += (now - t.began - l.run) / 8
	if t.Budget > 0 && now-t.arrived > t.Budget && t.began-t.arrived > t.Budget/8 {
		l.noteMiss(t, now)
	}
	l.running--
	l.noteStop()
	q.dropIfIdle(l)
}

// Stats says how short of CPU a node is.
type Stats struct {
	Refused uint64        // calls
	Recent  int           // those since the last minute without any
	Waiting int           // events
	Delay   time.Duration // the longest present wait
	// Class and Method name the longest line, or else that of the last recent refusal.
	Class, Method string
}

func (q *Queue) recentRefusals(now time.Duration) Stats {
	if now-q.refusedAt > time.Minute {
		return Stats{Refused: q.refusals.Refused}
	}
	return q.refusals
}

// Stats returns the present state.
func (q *Queue) Stats(now time.Duration) Stats {
	s, longest := q.recentRefusals(now), 0
	for _, l := range q.lines {
		s.Waiting, s.Delay = s.Waiting+l.waiting, max(s.Delay, l.delay(now))
		if l.waiting > longest {
			longest, s.Class, s.Method = l.waiting, l.key.Class, l.key.Method
		}
	}
	return s
}
