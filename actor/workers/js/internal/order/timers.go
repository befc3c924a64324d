package order

import "container/heap"

// SetTimer posts c at a time, unless too many operations are pending. Timers of one time keep their
// order.
func (l *Loop[C]) SetTimer(s *Scope[C], id int, at int64, c C) bool {
	l.ClearTimer(id)
	if l.isFull() {
		return false
	}
	if l.byID == nil {
		l.byID = map[int]*timer[C]{}
	}
	l.seq++
	l.byID[id] = &timer[C]{id: id, at: at, seq: l.seq, scope: s, callback: c}
	heap.Push(&l.timers, l.byID[id])
	return true
}

// WeakenTimer leaves a timer out of Timers.
func (l *Loop[C]) WeakenTimer(id int) {
	if t := l.byID[id]; t != nil && !t.weak {
		t.weak = true
		l.weak++
	}
}

// ClearTimer removes a timer that has not been posted.
func (l *Loop[C]) ClearTimer(id int) {
	if t := l.byID[id]; t != nil {
		if t.weak {
			l.weak--
		}
		delete(l.byID, id)
		heap.Remove(&l.timers, t.index)
	}
}

// NextTimer returns the time of the first timer.
func (l *Loop[C]) NextTimer() (at int64, ok bool) {
	if len(l.timers) == 0 {
		return 0, false
	}
	return l.timers[0].at, true
}

// Fire posts the timers that are due, or keeps them for PostDue. It returns the scope of each, so
// that its event asks for the turn now. Otherwise the host would not see it wait, and would admit
// more calls than an overloaded object can finish.
func (l *Loop[C]) Fire(now int64) (woken []*Scope[C]) {
	for len(l.timers) > 0 && l.timers[0].at <= now {
		t := l.timers[0]
		l.ClearTimer(t.id)
		s := t.scope.successor()
		woken = append(woken, s)
		if s != nil && s.Parent != nil { // nothing else can run
			l.Post(s, t.callback)
			continue
		}
		if l.due == nil {
			l.due = new(dueTimers[C])
		}
		l.due.waiting = append(l.due.waiting, t)
	}
	l.PostDue()
	return woken
}

// dueTimers are those that have fired outside of critical sections.
//
// Timers run in the order of their times, whichever events have set them. Events that have
// callbacks race for the turn, so only one of them at a time may have timers.
type dueTimers[C any] struct {
	waiting []*timer[C]
	holder  *Scope[C] // has got the posted ones
	posted  int       // that Next has not taken
}

// PostDue posts the timers whose turn has come. It returns their scope, or nil.
func (l *Loop[C]) PostDue() (woken *Scope[C]) {
	for d := l.due; d != nil && len(d.waiting) > 0; {
		t := d.waiting[0]
		if d.posted > 0 && t.scope.successor() != d.holder.successor() {
			break
		}
		woken = l.post(t.scope, entry[C]{t.callback, d})
		d.holder = woken
		d.posted++
		d.waiting[0] = nil
		d.waiting = d.waiting[1:]
	}
	return woken
}

// maxBehind bounds the turns that Behind can waste for each timer.
const maxBehind = 32

// Behind returns the scopes of the first timers that wait for PostDue. Wake them after it has posted
// one, for the reason that Fire gives: those that got the turn too early have stopped asking for it.
func (l *Loop[C]) Behind() (scopes []*Scope[C]) {
	for _, t := range l.due.waiting[:min(len(l.due.waiting), maxBehind)] {
		scopes = append(scopes, t.scope.successor())
	}
	return scopes
}

type timer[C any] struct {
	id, index int
	at        int64
	seq       uint64
	scope     *Scope[C]
	callback  C
	weak      bool
}

// timers implements heap.Interface.
type timers[C any] []*timer[C]

func (h timers[C]) Len() int { return len(h) }

func (h timers[C]) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].seq < h[j].seq
}

func (h timers[C]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *timers[C]) Push(x any) {
	t := x.(*timer[C])
	t.index, *h = len(*h), append(*h, t)
}

func (h *timers[C]) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return t
}
