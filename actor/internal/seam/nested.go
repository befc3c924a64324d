package seam

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// Nester is an activation of a family's class, in which further activations can be nested. Each has
// its own mailbox, storage and gates, but is stored as a part of the outermost object, the root.
type Nester interface {
	// Nest returns a handle for a new activation under a name, and aborts the previous one. The
	// first call starts it. The name must not contain the byte 0xff.
	Nest(name string, start any) Nested
	// Start returns what Nest got, or nil in a root. Only the constructor may call it.
	Start() any
	// DeleteNested aborts the activation under a name, and removes its data and its descendants'.
	// No rollback undoes the removal. The caller does not wait for it, but its output does.
	DeleteNested(ctx context.Context, name string) error
	// Confine says that a nested activation runs untrusted code. Together with its descendants, it
	// may then store only limit bytes. Call it before the first write. If the activation or an
	// ancestor is already confined, it does nothing.
	Confine(limit int64) error
}

// PassedKey is a key in the context of a call of a nested activation. The context of the event that
// serves the call has the same value.
type PassedKey struct{}

// Nested is one nested activation. It ends with its own reset, and when its parent is dropped,
// calls DeleteAll or replaces its script. Any goroutine may call the methods, and none waits.
type Nested interface {
	// Ref is for the parent's events, and its calls pass the parent's output gate. The Ref that a
	// Sender gets needs no event, and passes no gate.
	Ref() actor.Ref
	// Abort ends the activation and its descendants. They submit nothing more, and calls fail.
	Abort(why error)
	// Err returns nil until the activation ends, and then the *actor.Error of all further calls.
	Err() error
	// Done is closed when the activation ends.
	Done() <-chan struct{}
}
