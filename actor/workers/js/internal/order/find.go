package order

// Open gives a scope the next number, from 1 on. Unlike a pointer, the engine can keep that.
func (l *Loop[C]) Open(s *Scope[C]) {
	l.opened++
	s.number, s.older = l.opened, l.newest
	if s.older != nil {
		s.older.newer = s
	}
	l.newest = s
}

// Number returns the number that Open has given to the scope, or 0.
func (s *Scope[C]) Number() int { return s.number }

// Find returns the scope with a number. If that has ended, it returns the innermost critical
// section that is older: it has enclosed the scope, and no task can run before it ends. Without
// such a section it returns nil, which stands for the task.
func (l *Loop[C]) Find(number int) *Scope[C] {
	for s := l.newest; s != nil; s = s.older {
		if s.number == number || s.number < number && s.Parent != nil {
			return s
		}
	}
	return nil
}

func (l *Loop[C]) close(s *Scope[C]) {
	if s.older != nil {
		s.older.newer = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else if l.newest == s {
		l.newest = s.older
	}
	s.ended, s.older, s.newer = true, nil, nil
}
