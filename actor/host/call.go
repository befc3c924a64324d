package host

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Call is one call of a method. From Deliver until Respond it belongs to the host, with all that it
// refers to.
type Call struct {
	Object actor.ID
	Method string
	// Encoding is that of Arg, an codec.Encoding. The result has the same, or msgpack if there is
	// no argument.
	Encoding uint8
	// Repeated: an earlier attempt may have run. The field is here to fill padding: 8 more bytes in
	// a Call would cost a node 32.
	Repeated bool
	// Certified: Caller is the role and name of a program's certificate, and not a user.
	Certified bool
	// FromGateway: the call's connection has a gateway's certificate, whatever Caller says.
	FromGateway bool
	// Cause says why the calling object runs. If it is 0, the host may store a random one here.
	Cause    uint32
	Arg      []byte    // must not be modified
	Deadline time.Time // zero: none
	Chain    []string  // objects that wait for this call, outermost first
	// Waiting is how many objects at the end of Chain are certain to wait until this call is
	// answered. The others may have started a call without waiting for it.
	Waiting int32
	// FirstSent is when the client sent the attempt that may have run, in Unix seconds by this
	// node's clock. It is 0 unless the call is Repeated and has an idempotency key.
	FirstSent uint32
	// Idempotent is the idempotency key, see actor.Idempotent. It is empty if there is none.
	Idempotent string
	// Caller began the call chain. It is nil if nobody is named, and points to the zero Principal
	// for an anonymous user of a gateway.
	Caller *actor.Principal
	// Trace is the caller's span. If it is nil, the host may store an unsampled one here.
	Trace *tracing.Context
	// Visit is for test kits. If it is set, it runs instead of a method, with what the class's
	// constructor returned. It has no result.
	Visit func(ctx context.Context, object any) error
	// Order is nil if the call has no order among others.
	Order Order
	// Respond is called exactly once, on any goroutine. It must not block, or change Value.
	Respond func(*Result)
}

// Result answers a call: an error, or the encoded return value of the method.
type Result struct {
	Err      *actor.Error // nil on success
	Encoding uint8        // codec.EncodingNone if the method returns no value
	Value    []byte
	Epoch    uint64 // of the owner's lease; 0 if this node does not own the shard
	Token    uint64
}

// callOverhead is the memory of a call without its strings and bytes, so that empty calls count
// too.
const callOverhead = 512

func (c *Call) weight() int {
	return callOverhead + len(c.Object.Class) + len(c.Object.Key) + len(c.Method) +
		len(c.Arg) + len(c.Idempotent)
}

// comesBack reports whether the called object itself waits for the call.
func (c *Call) comesBack() bool {
	chain := c.waitingChain()
	return len(chain) > 0 && slices.Contains(chain, c.Object.String())
}

// waitingChain returns the objects that may wait for the call. The chain of a socket's message only
// names its sender for Authorize and tail. If it counted, the message's handler could enter a
// critical section of the sender, and a busy socket would prolong a hand-over.
func (c *Call) waitingChain() []string {
	if c.Method == subscription.MethodMessage {
		return nil
	}
	return c.Chain
}

func (c *Call) cycle() *actor.Error {
	return &actor.Error{Code: actor.CodeCallCycle, Outcome: actor.DidNotRun, Object: c.Object,
		Message: "the call came back to an object that waits for it: " +
			strings.Join(append(slices.Clone(c.Chain), c.Object.String()), " → ")}
}

// callers returns the part of the chain that is certain to wait.
func (c *Call) callers() []string {
	return c.Chain[len(c.Chain)-min(int(c.Waiting), len(c.Chain)):]
}

func (c *Call) crossed(w *tenure.Outgoing) *actor.Error {
	return refused(actor.CodeCallCycle, c.Object,
		"two objects called each other at the same time: %v waits for %v, which waits for this "+
			"call; "+
			"call in one direction only, or make a class Interleaved", c.Object, w.To)
}
