package host

import (
	"context"
	"errors"
	"runtime/debug"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/event"
)

// Authorize asks the application whether a request is allowed, and returns nil if it is. The host
// checks method calls itself. Handlers of other requests, such as storage reads, must call
// Authorize first.
func (h *Host) Authorize(ctx context.Context, a actor.Access) (refusal *actor.Error) {
	if h.opts.Authorize == nil {
		return nil
	}
	defer func() {
		if p := recover(); p != nil { // a panic on this goroutine would crash the process
			h.log.Error("Authorize panicked; the request is refused", "object", a.Object,
				"action", a.Action, "panic", p, "stack", string(debug.Stack()))
			refusal = refused(actor.CodeInternal, a.Object,
				"cannot authorize the request: Authorize panicked; see the owner's log")
		}
	}()
	if cl := h.classes[a.Object.Class]; cl != nil {
		a.Method = cl.Options().Traits.GuardedAs(a.Method)
	}
	err := h.opts.Authorize(ctx, a)
	if err == nil {
		return nil
	}
	code := actor.CodeForbidden
	if a.Caller == (actor.Principal{}) && a.Via.IsZero() {
		code = actor.CodeUnauthenticated // a login may help
	}
	text := err.Error()
	if e, ok := errors.AsType[*actor.Error](err); ok {
		text = e.Message
		if e.Code == actor.CodeForbidden || e.Code == actor.CodeUnauthenticated {
			code = e.Code
		}
	}
	return refused(code, a.Object, "%s", text)
}

// authorizeCall is Authorize for a call. It comes after the check that the class has the method: an
// older program must not judge calls that only a newer one can run.
func (h *Host) authorizeCall(c *Call, k kind) *actor.Error {
	a := actor.Access{Object: c.Object, Action: actor.ActionCall, Method: c.Method}
	if e, ok := k.(*socketEvent); ok {
		a.Action, a.Method = c.Method, e.handler
		if a.Action != actor.ActionSocketOpen &&
			a.Action != actor.ActionSocketMessage {
			return nil // Closed and Resumed must always reach the object
		}
	}
	ctx := context.Background()
	if c.Caller != nil {
		a.Caller = *c.Caller
		ctx = context.WithValue(ctx, event.CallerKey{}, c.Caller)
	}
	if n := len(c.Chain); n > 0 {
		via, err := actor.ParseID(c.Chain[n-1])
		if err != nil {
			return refused(actor.CodeBadArgument, c.Object, "invalid call chain: %v", err)
		}
		a.Via = via
	}
	return h.Authorize(ctx, a)
}
