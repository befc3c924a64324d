package pending

import "time"

// Kind is a set of kinds of work.
type Kind uint8

const (
	Handler   Kind = 1 << iota // the promise of an event, or of a socket's message
	Promise                    // of waitUntil
	Stream                     // also a WebSocket that the Worker serves itself
	Operation                  // such as a fetch or a call, or a callback that is about to run
	Timer
	// Listener is a WebSocket of accept(), or the stubs between an object and other instances. It
	// ends with the instance, and has no end of its own that a hand-over could wait for.
	Listener
	// Mark is no work of the code: its sockets still say that it has some. If the instance ended
	// now, they would close for no reason.
	Mark

	// Declared is the work that code has asked the runtime to wait for.
	Declared = Handler | Promise | Stream
	// Lossy is the work that the clients of hibernating sockets may depend on.
	Lossy = Declared | Operation | Timer
	// Any is all work of the code.
	Any = Lossy | Listener
)

// Work is one thing that an instance has yet to do.
//
// A timer or an operation continues the work of the callback that began it, and has the same age.
// So a loop that sleeps and fetches is one long piece of work, and not many short ones.
type Work struct {
	Kind  Kind
	Began time.Time
	Due   time.Time // of a timer
	// Endless work descends from an interval, or from a socket to a server.
	Endless bool
	// Awaited work descends from a handler that still runs. Whoever waits for that handler waits
	// for all that it needs, so the timeout that it will clear at its end must not count.
	Awaited bool
}

// DelaysMove reports whether a hand-over must wait for w, given the time until which w may run. The
// host sees the handlers by itself.
func (w Work) DelaysMove(now, deadline time.Time) bool {
	return w.Kind&(Handler|Listener) == 0 && !w.Endless && !w.Awaited && now.Before(deadline) &&
		!w.Due.After(deadline)
}

// IsDistant reports whether w is a timer that callers should not have to wait for. While a
// hand-over waits for it, the shard is served.
func (w Work) IsDistant() bool { return w.Kind == Timer && w.Due.Sub(w.Began) > HoldTime }

// distantTime is how far ahead a timer is still expected to fire. One that is further ahead is a
// clean-up that nobody has cleared.
const distantTime = 15 * time.Minute

// CanEnd reports whether more time would have let w finish.
func (w Work) CanEnd(now time.Time) bool { return !w.Endless && w.Due.Sub(now) < distantTime }
