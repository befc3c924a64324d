package handshake

import (
	"context"
	"net/http"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Port is a web port.
type Port interface {
	// Open asks an object to accept a socket. If it refuses, the End is nil. Otherwise the caller
	// must pass the End to Upgrade, or call its Closed in the end.
	Open(context.Context, actor.ID, subscription.Open) (End, *subscription.Opened, error)
	// Upgrade responds with status 101 and the headers, and connects the browser to an End. If the
	// request is invalid or the port is full, it responds with an error, and the End hears code
	// 1006. It checks no origin, and returns at once.
	Upgrade(http.ResponseWriter, *http.Request, http.Header, End)
}

// Dial is Port.Open for code that has no web port: an object, a trigger, or a service that these
// call. The messages of the socket come from the caller of ctx, and from its transport.ViaOf.
//
// If messages of the object may be lost, as in a failover, the socket closes with code 1012. The
// code would otherwise go on behind a gap that it cannot see.
type Dial func(context.Context, actor.ID, subscription.Open) (End, *subscription.Opened, error)

// End is the far end of a WebSocket.
type End interface {
	// Attach says who gets the End's messages and its close, also the earlier ones. send must not
	// block or call the End.
	Attach(send func(*subscription.Action))
	// Message returns when a message is handled. A code that is not 0 must close the socket.
	Message(binary bool, data []byte) (code int, text string)
	// Closed tells the End that the socket has ended, whichever side has closed it. It may block.
	Closed(code int, text string)
}

// Answerer is an End that has automatic responses. Its Message sends them too. Whoever queues
// messages calls Answer first, so that a heartbeat does not wait behind them.
type Answerer interface {
	// Answer sends the automatic response to a text message, and reports whether there is one. The
	// message is then handled. Answer does not block, and may run during Message.
	Answer(text []byte) bool
}

type portKey struct{}

// WithPort returns the context for a request that has come through p.
func WithPort(ctx context.Context, p Port) context.Context {
	return context.WithValue(ctx, portKey{}, p)
}

// PortOf returns the port that a request has come through, or nil.
func PortOf(ctx context.Context) Port {
	p, _ := ctx.Value(portKey{}).(Port)
	return p
}
