package inner

import (
	"context"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Options are the options of the client inside a node.
type Options struct {
	// Local, if set, is the node in this process. Calls to it use no socket.
	Local Local
	// Chain, if set, returns the objects that wait for the call made with ctx, outermost first.
	Chain func(ctx context.Context) []string
	// Waiting, if set, returns how many objects at the end of that chain are certain to wait until
	// the call is answered.
	Waiting func(ctx context.Context) int
	// Cause, if set, returns why the last object of that chain runs.
	Cause func(ctx context.Context) uint32
}

// Local is a node in this process, see Options.Local. It keeps the order of streams as one
// connection does, see transport.Call. All methods are safe for concurrent use.
type Local interface {
	// Node returns the node's ID, or 0 if it does not have one yet.
	Node() ring.NodeID
	// Call accepts a call without blocking. It calls done exactly once, from any goroutine, perhaps
	// before Call returns. Nobody changes c.Arg or the reply's Result: see codec.SharedRaw.
	Call(c transport.Call, done func(transport.Reply))
	// Request answers a named request, as a node answers a KindRequest frame.
	Request(ctx context.Context, q transport.Request) (transport.Response, error)
}

// OptionsSlot stores Options in the client.Options that embeds it.
type OptionsSlot struct{ stored Options }

func (s *OptionsSlot) options() *Options { return &s.stored }

// OptionsOf returns the Options within a *client.Options.
func OptionsOf(o interface{ options() *Options }) *Options { return o.options() }
