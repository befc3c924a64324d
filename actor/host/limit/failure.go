package limit

import (
	"errors"

	"github.com/ringfence/ringfence/actor"
)

// Failure is a method that has returned an error.
type Failure struct {
	Err     error
	Again   bool // the host will retry it
	Atomic  bool // its class has actor.Atomic
	Written bool // it has unsubmitted writes
	Handled bool // it has committed a transaction in which a limit had failed
}

// Drops reports whether the unsubmitted writes are dropped. The object is then reset, because its
// memory may hold what they would have stored.
//
// After the application's own error they stay, because programs count their failures that way.
func (f Failure) Drops() bool {
	if f.Atomic && f.Written {
		return !mutAtomicKeeps()
	}
	// The transaction has stored how far it came. Without that, no retry would get any further.
	if f.Handled && !mutDropsCursor() &&
		(errors.Is(f.Err, actor.ErrOverloaded) || errors.Is(f.Err, actor.ErrBatchTooLarge)) {
		return false
	}
	return f.Again && (isRefusal(f.Err) && !mutRefusalKeeps() || mutOwnErrorDrops())
}

// isRefusal reports whether err comes from Ringfence. A bare context.DeadlineExceeded does not: it
// is how the application's own requests time out.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && e != nil && e.Code != actor.CodeApp
}
