package actor

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// Ref refers to an object. Making one does no I/O. It is safe for concurrent use. Calls of one Ref
// reach the object in the order in which Call or Start was entered, or fail.
type Ref interface {
	ID() ID
	// Call calls method with arg, or without an argument if arg is nil. It stores the result in the
	// variable that reply points to. If reply is nil, it drops the result. The error is an *Error.
	Call(ctx context.Context, method string, arg, reply any, opts ...CallOption) error
	// Start is Call without waiting. It encodes arg before it returns. ctx applies to the whole
	// call.
	Start(ctx context.Context, method string, arg any, opts ...CallOption) *Pending
}

// CallOption configures one call.
type CallOption func(*callOptions)

type callOptions = private.CallOptions

// Pending is a call that was started.
type Pending struct{ waiterSlot }

type waiterSlot = private.Slot[private.Waiter]

// Wait waits until the call is answered or ctx ends. The end of ctx does not cancel the call. Wait
// stores the result in the variable that reply points to, or drops it if reply is nil. Several
// goroutines may call Wait, and you may call it again after ctx has ended.
func (p *Pending) Wait(ctx context.Context, reply any) error {
	if ctx == nil {
		return &Error{Code: CodeBadArgument, Outcome: MayHaveRun,
			Message: "Wait: the context is nil; the call continues"}
	}
	return private.Content(p.waiterSlot).Wait(ctx, reply)
}

// Call calls method on r and returns its result as an R.
func Call[R any](ctx context.Context, r Ref, method string, arg any,
	opts ...CallOption) (R, error) {
	var reply R
	err := r.Call(ctx, method, arg, &reply, opts...)
	return reply, err
}
