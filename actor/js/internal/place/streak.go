package place

// aloneSteps is more than an ordinary request takes. Otherwise, on a quiet node, the goroutine of
// each open connection would grow a stack for the engine.
const aloneSteps = 16

// Streak tells whether one instance has an isolate to itself. The zero value is ready.
type Streak struct {
	instance, steps int
	forbidden       bool
}

// Add counts a step of an instance, and reports whether it may run on the instance's goroutine.
func (s *Streak) Add(instance int) (isAlone bool) {
	if instance != s.instance {
		s.instance, s.steps = instance, 0
	}
	s.steps++
	return s.steps > aloneSteps && !s.forbidden
}

// Forbid makes Add report false from now on. It follows deep recursion, whose stack of megabytes an
// instance would keep while it waits.
func (s *Streak) Forbid() { s.forbidden = true }
