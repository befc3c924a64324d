package session

// Uses says when the stubs of one value may be released: after their disposal, and after their last
// call. Otherwise a release could overtake a call, or dispose a target that is still at work.
type Uses struct {
	stubs []use
	left  int
}

type use struct {
	calls              int
	disposed, released bool
}

// NewUses returns the table for a value with n stubs.
func NewUses(n int) Uses { return Uses{make([]use, n), n} }

// Len returns the number of stubs.
func (u *Uses) Len() int { return len(u.stubs) }

// IsReleased reports whether all stubs are released.
func (u *Uses) IsReleased() bool { return u.left == 0 }

// Begin counts a call of a stub.
func (u *Uses) Begin(stub int) { u.stubs[stub].calls++ }

// End undoes Begin, and reports whether the stub must be released now.
func (u *Uses) End(stub int) bool {
	u.stubs[stub].calls--
	return u.release(stub)
}

// Dispose reports whether the stub must be released now. It may be repeated.
func (u *Uses) Dispose(stub int) bool {
	u.stubs[stub].disposed = true
	return u.release(stub)
}

func (u *Uses) release(stub int) bool {
	s := &u.stubs[stub]
	if !s.disposed || s.calls > 0 || s.released {
		return false
	}
	s.released = true
	u.left--
	return true
}
