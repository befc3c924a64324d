package actor

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/event"
)

// Principal identifies a caller. Role is the kind of caller, and Name is the caller's name. The
// application defines both, except for callers identified by a certificate: their Role is client,
// reader or admin.
type Principal struct{ Role, Name string }

// Caller returns the principal that began the running event's call chain: the user that the gateway
// identified, however many objects lie between. It is zero for anonymous calls, in an alarm handler
// and in a function passed to [State.WaitUntil].
func Caller(ctx context.Context) Principal {
	if p, _ := ctx.Value(event.CallerKey{}).(*Principal); p != nil {
		return *p
	}
	return Principal{}
}

// WithCaller returns a context whose calls are made on behalf of p. A custom gateway calls it after
// it has identified its user; for HTTP requests, use WithCaller of package web. A cluster with
// certificates accepts p only from a gateway or a node, and refuses others with [ErrForbidden]. The
// zero Principal stands for a user who has not logged in.
func WithCaller(ctx context.Context, p Principal) context.Context {
	return context.WithValue(ctx, event.CallerKey{}, &p)
}

// Access describes a request that the application's Authorize allows or refuses.
type Access struct {
	Caller Principal // the principal that began the call chain; zero if anonymous
	Via    ID        // the object that makes the call; zero if none does
	Object ID        // Key is empty for a whole class; both parts are empty for all classes
	Action string    // one of the actions below
	Method string    // the called method, or the handler of a socket event
}

// Values of Access.Action. More may be added, so refuse the actions that you do not know.
const (
	ActionCall          = "call"        // a call of a method
	ActionSocketOpen    = "socket.open" // a new WebSocket
	ActionSocketMessage = "socket.message"
	ActionObjects       = "objects" // listing a class's objects
	ActionFind          = "find"    // reading an index of a class
	ActionInspect       = "inspect" // inspecting an object without waking it
	ActionStorage       = "storage" // reading what an object has stored
	ActionExport        = "export"
	ActionImport        = "import"
	ActionDelete        = "delete"
	ActionRewind        = "rewind" // putting an object back, or filling another one from its past
	ActionDrop          = "drop"   // discarding a message of the object, or its failed alarm
	ActionResume        = "resume" // ending the hold of an object, a class or all classes
	ActionEvict         = "evict"  // dropping an object from memory
	ActionTail          = "tail"   // reading the records of events

	ActionRunSchedule = "run-schedule" // running one of the object's schedules now
)
