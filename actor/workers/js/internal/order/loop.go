package order

import "slices"

// MaxPending bounds the timers and other operations that have begun and not ended.
const MaxPending = 10_000

// Loop has the callbacks of one object or request. C is a callback. The zero value is ready. A Loop
// is not safe for concurrent use.
type Loop[C any] struct {
	rest    []entry[C] // those that wait for a task
	task    bool       // one was asked for, and has not ended
	exempt  int32      // operations that MaxPending does not bound
	pending int        // operations that are no timers
	weak    int        // timers: see WeakenTimer
	timers  timers[C]
	byID    map[int]*timer[C]
	seq     uint64
	due     *dueTimers[C] // nil until a timer fires
	newest  *Scope[C]     // of the open scopes
	opened  int
}

// Scope gets the callbacks of what was begun in it.
type Scope[C any] struct {
	Parent *Scope[C] // nil for an event
	Data   any       // belongs to the driver
	queue  []entry[C]
	ended  bool

	number       int // see Open
	older, newer *Scope[C]
}

// entry is a callback that was posted.
type entry[C any] struct {
	callback C
	due      *dueTimers[C] // counts it, if it is a timer's
}

// HasNext reports whether the scope has a callback.
func (s *Scope[C]) HasNext() bool { return len(s.queue) > 0 }

// Next takes the scope's next callback. If the Loop has several events, call PostDue afterwards.
func (s *Scope[C]) Next() (c C, ok bool) {
	if len(s.queue) == 0 {
		return c, false
	}

	e := s.queue[0]
	s.queue[0] = entry[C]{}
	s.queue = s.queue[1:]
	if e.due != nil {
		e.due.posted--
	}
	return e.callback, true
}

// successor returns the scope that runs the callbacks of s, or nil for the task.
func (s *Scope[C]) successor() *Scope[C] {
	for s != nil && s.ended {
		s = s.Parent
	}
	return s
}

// Post adds a callback of what was begun in s. It returns the scope that must run it, or nil for
// the task.
func (l *Loop[C]) Post(s *Scope[C], c C) *Scope[C] { return l.post(s, entry[C]{callback: c}) }

func (l *Loop[C]) post(s *Scope[C], e entry[C]) *Scope[C] {
	if s = s.successor(); s == nil {
		l.rest = append(l.rest, e)
	} else {
		s.queue = append(s.queue, e)
	}
	return s
}

// End ends a scope, and passes on the callbacks that it has not run. If it has a parent, that runs
// again now, and finds them.
func (l *Loop[C]) End(s *Scope[C]) {
	l.close(s)
	for _, e := range s.queue {
		l.post(s, e)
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
	if l.due != nil {
		for _, t := range l.due.waiting {
			if !yield(t.callback) {
				return
			}
		}
	}
	for queue, s := l.rest, l.newest; ; queue, s = s.queue, s.older {
		for _, e := range queue {
			if !yield(e.callback) {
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

// Complete ends an operation that Begin has counted.
func (l *Loop[C]) Complete() { l.pending-- }
