package js

import (
	"bytes"
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file charges the arguments and results of calls to the budget.

const (
	callOverhead = 6 << 10 // about the memory of a call without its argument; most is its stack
	smallValue   = 4 << 10 // the largest argument or result that is neither shared nor paced
)

// largeArgument is the argument of consecutive calls that have not left yet. So a document for
// thousands of subscribers is held once. instance.mu guards it.
type largeArgument struct {
	data  []byte
	calls int
}

// charge reports whether the budget has room for the call. If so, the caller must call finish.
func (c *outCall) charge() bool {
	in := c.in
	if c.size <= smallValue {
		return in.calls.TryTake(callOverhead + c.size)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.window == nil {
		in.window = &window{size: min(callWindow, in.iso.rt.budget.Limit()/8),
			turn: make(chan struct{}, 1), replied: make(chan struct{}, 1)}
	}
	a, n := in.window.newest, callOverhead
	if a == nil || !bytes.Equal(a.data, c.arg) {
		a, n = &largeArgument{data: c.arg}, n+c.size
	}
	if !in.calls.TryTake(n) {
		return false
	}
	a.calls++
	in.window.newest, c.large, c.arg = a, a, a.data
	return true
}

// unshare gives up the call's part in its large argument, and reports whether that was the last.
// Call it with instance.mu held.
func (c *outCall) unshare() bool {
	a, w := c.large, c.in.window
	c.large = nil
	if a.calls--; a.calls == 0 && w.newest == a {
		w.newest = nil
	}
	return a.calls == 0
}

var errResultDropped = &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.Ran,
	Overloaded: true, Message: "cannot hold the result of a call that has run: the memory budget " +
		"of Workers has no room for it; make fewer calls at once, or raise --workers-budget"}

// heldResult decodes a large result, and ends its charge. A result stays encoded until its step,
// because its tree may be many times as large.
type heldResult func() (any, error)

// holdResult returns the value that completes the operation of a call.
func (in *instance) holdResult(kind string, raw []byte) (any, error) {
	if len(raw) <= smallValue {
		return decodeResult(kind, raw)
	}
	return in.holdUntilStep(len(raw), func() (any, error) { return decodeResult(kind, raw) })
}

// holdUntilStep charges a result of size bytes until the step that gets it.
func (in *instance) holdUntilStep(size int, decode func() (any, error)) (any, error) {
	switch {
	case size <= smallValue:
		return decode()
	case in.calls.Take(size) != nil:
		return nil, errResultDropped
	}
	stop := context.AfterFunc(in.life, func() { in.calls.Release(size) })
	return heldResult(func() (any, error) {
		if stop() {
			defer in.calls.Release(size)
		}
		return decode()
	}), nil
}

// decodeHeld decodes the heldResult of a callback of operation.complete, if it has one.
func (c callback) decodeHeld() {
	for i, arg := range c.args {
		if decode, ok := arg.(heldResult); ok {
			var err error
			if c.args[i], err = decode(); err != nil {
				c.args[i-1], c.args[i] = false, failureOf(err)
			}
		}
	}
}

// serveCharged is serve with a charge for the argument. It refuses and does not wait: the argument
// is in memory already, and later calls would overtake a waiting one.
func serveCharged(ctx context.Context, o *object, method string, e codec.Encoding,
	arg []byte) ([]byte, error) {
	if len(arg) > smallValue {
		account := o.rt.budget.Account(budget.Calls)
		defer account.Close()
		if isQuiet(method) { // a piece of a stream
			account.Add(len(arg))
		} else if account.Take(len(arg)) != nil {
			refusal := *budget.ErrFull
			return nil, refusal.WithCause(family.Refusal{})
		}
	}
	if o.facet != nil {
		return serveFacet(ctx, o, method, e, arg)
	}
	return serve(ctx, o, method, e, arg)
}
