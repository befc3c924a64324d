package order

import (
	"container/heap"
	"slices"
)

// MaxPending bounds the timers and other operations that have begun and not ended.
const MaxPending = 10_000

// Loop has the callbacks of one object or request. C is a callback. The zero value is ready. A Loop
// is not safe for concurrent use.
type Loop[C any] struct {
	rest    []C   // those that wait for a task
	task    bool  // one was asked for, and has not ended
	exempt  int32 // operations that MaxPending does not bound
	pending int   // operations that are no timers
	weak    int   // timers: see WeakenTimer
	timers  timers[C]
	byID    map[int]*timer[C]
	seq     uint64
	newest  *Scope[C] // of the open scopes
	opened  int
}

// Scope gets the callbacks of what was begun in it.
type Scope[C any] struct {
	Parent *Scope[C] // nil for an event
	Data   any       // belongs to the driver
	queue  []C
	ended  bool

	number       int // see Open
	older, newer *Scope[C]
}

// HasNext reports whether the scope has a callback.
func (s *Scope[C]) HasNext() bool { return len(s.queue) > 0 }

// Next takes the scope's next callback.
func (s *Scope[C]) Next() (c C, ok bool) {
	if ok = len(s.queue) > 0; ok {
		c, s.queue[0] = s.queue[0], c
		s.queue = s.queue[1:]
	}
	return c, ok
}

// Post adds a callback of what was begun in s. It returns the scope that must run it, or nil for
// the task.
func (l *Loop[C]) Post(s *Scope[C], c C) *Scope[C] {
	for s != nil && s.ended {
		s = s.Parent
	}
	if s == nil {
		l.rest = append(l.rest, c)
	} else {
		s.queue = append(s.queue, c)
	}
	return s
}

// End ends a scope, and passes on the callbacks that it has not run. If it has a parent, that runs
// again now, and finds them.
func (l *Loop[C]) End(s *Scope[C]) {
	l.close(s)
	for _, c := range s.queue {
		l.Post(s, c)
	}
	s.queue = nil
}

// NeedsTask reports whether the driver must start a task now. That calls BeginTask and EndTask.
func (l *Loop[C]) NeedsTask() bool {
	needs := !l.task && len(l.rest) > 0
	l.task = l.task || needs
	return needs
}

// BeginTask gives the callbacks that wait for a task to its scope.
func (l *Loop[C]) BeginTask(s *Scope[C]) { s.queue, l.rest = l.rest, nil }

// EndTask ends the task. What it has not run is older than what has come since, and goes first.
func (l *Loop[C]) EndTask(s *Scope[C]) {
	l.rest, l.task = slices.Concat(s.queue, l.rest), false
	s.queue = nil
	l.close(s)
}

// Pending returns how many operations and timers have begun and not ended.
func (l *Loop[C]) Pending() int { return l.pending + len(l.timers) }

// Operations is Pending without the timers.
func (l *Loop[C]) Operations() int { return l.pending }

// Timers yields the timers that are not weak, with their times.
func (l *Loop[C]) Timers(yield func(at int64, c C) bool) {
	if len(l.timers) == l.weak {
		return
	}
	for _, t := range l.timers {
		if !t.weak && !yield(t.at, t.callback) {
			return
		}
	}
}

// Callbacks yields the callbacks that wait for a task or for an open scope.
func (l *Loop[C]) Callbacks(yield func(C) bool) {
	for queue, s := l.rest, l.newest; ; queue, s = s.queue, s.older {
		for _, c := range queue {
			if !yield(c) {
				return
			}
		}
		if s == nil {
			return
		}
	}
}

func (l *Loop[C]) isFull() bool { return l.Pending()-int(l.exempt) >= MaxPending }

// Exempt takes n pending operations out of MaxPending. Before their end, a negative n undoes that.
func (l *Loop[C]) Exempt(n int) { l.exempt += int32(n) }

// Listen begins or ends an exempt operation that has no callback.
func (l *Loop[C]) Listen(begins bool) {
	n := -1
	if begins {
		n = 1
	}
	l.pending += n
	l.Exempt(n)
}

// Begin counts an operation, unless there are too many.
func (l *Loop[C]) Begin() bool {
	if l.isFull() {
		return false
	}
	l.pending++
	return true
}

// Complete is Post for the end of an operation that Begin has counted.
func (l *Loop[C]) Complete(s *Scope[C], c C) *Scope[C] {
	l.pending--
	return l.Post(s, c)
}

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

// Fire posts the timers that are due, and returns what Post has for each.
func (l *Loop[C]) Fire(now int64) (woken []*Scope[C]) {
	for len(l.timers) > 0 && l.timers[0].at <= now {
		t := l.timers[0]
		l.ClearTimer(t.id)
		woken = append(woken, l.Post(t.scope, t.callback))
	}
	return woken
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
