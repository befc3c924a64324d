package actortest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/tracing"
)

// ref is an actor.Ref to an object of the test. It does not look for nodes as a client does: it
// delivers each call at once, and again only if the shard is between two owners.
type ref struct {
	w  *world
	id actor.ID
}

// ID implements actor.Ref.
func (r *ref) ID() actor.ID { return r.id }

// Call implements actor.Ref.
func (r *ref) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	p := r.Start(ctx, method, arg, opts...)
	if ctx == nil {
		ctx = context.Background() // the call has failed already, so Wait does not block
	}
	return p.Wait(ctx, reply)
}

// Start implements actor.Ref.
func (r *ref) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	c := r.start(ctx, method, opts)
	if arg != nil {
		b, err := actor.Marshal(arg)
		if err != nil {
			c.finish(&host.Result{Err: &actor.Error{Code: actor.CodeBadArgument,
				Outcome: actor.DidNotRun, Object: r.id,
				Message: fmt.Sprintf("the argument of %s cannot be encoded: %v", method, err)}})
			return hosting.NewPending(c)
		}
		c.Encoding, c.Arg = uint8(codec.EncodingMsgpack), b
	}
	if c.bad == nil {
		c.bad = c.check()
	}
	// A node's client bounds the calls of objects. The test's own calls have the deadline that the
	// test gives them, as those of a client have the Timeout that its program chooses.
	if c.Deadline.IsZero() && len(c.Chain) > 0 {
		c.Deadline, c.bounded = time.Now().Add(callTime), true
	}
	return hosting.NewPending(c.send(r.w))
}

func (r *ref) start(ctx context.Context, method string, opts []actor.CallOption) *call {
	o := hosting.ApplyCallOptions(opts)
	c := &call{done: make(chan struct{}), bad: o.Err}
	if ctx == nil {
		ctx = context.Background()
		c.bad = &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun,
			Message: method + ": the context is nil"}
	}
	if ctx.Err() != nil { // a client does the same
		c.bad = over(ctx, actor.DidNotRun, "the context ended before the call")
	}
	if err := r.id.Validate(); err != nil {
		errors.As(err, &c.bad)
	}
	c.Call = host.Call{Object: r.id, Method: method, Chain: host.Chain(ctx),
		Waiting: int32(host.Waiting(ctx)), Cause: host.Cause(ctx), Idempotent: o.Idempotent,
		Caller: hosting.CallerOf(ctx), Trace: tracing.From(ctx), Respond: c.finish}
	c.Deadline, _ = ctx.Deadline()
	return c
}

// call is a call in progress. It implements hosting.Waiter.
type call struct {
	host.Call
	bad  *actor.Error // set if the call is invalid and must not be sent
	done chan struct{}
	res  *host.Result

	bounded bool // Deadline comes from callTime, not from a context
}

func (c *call) send(w *world) *call {
	if c.bad != nil {
		e := *c.bad
		e.Object = c.Object
		c.finish(&host.Result{Err: &e})
		return c
	}
	respond := c.Respond
	c.Respond = func(r *host.Result) {
		if e := r.Err; e != nil && e.Outcome == actor.DidNotRun && e.Retryable && !e.Remote {
			w.again(c, r)
			return
		}
		respond(r)
	}
	w.host().Deliver(0, &c.Call)
	return c
}

// again redelivers a call that arrived while the shard was between two owners. It runs on the
// goroutine that does the shard's work, so calls keep their order.
func (w *world) again(c *call, r *host.Result) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if w.s.over {
		c.finish(r)
		return
	}
	w.s.work <- func() { w.host().Deliver(0, &c.Call) }
}

func (c *call) finish(r *host.Result) {
	c.res = r
	if c.bounded && time.Now().After(c.Deadline) {
		c.res = &host.Result{Err: c.late()}
	}
	close(c.done)
}

func (c *call) answered() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// late returns the error of a call that has had no answer within callTime.
func (c *call) late() *actor.Error {
	e := &actor.Error{Code: actor.CodeDeadline, Outcome: actor.MayHaveRun, Retryable: true,
		Object: c.Object, Message: fmt.Sprintf("no answer within %v", callTime)}
	return e.WithCause(context.DeadlineExceeded)
}

// Wait implements hosting.Waiter.
func (c *call) Wait(ctx context.Context, into any) error {
	var late <-chan time.Time
	if c.bounded && !c.answered() {
		t := time.NewTimer(time.Until(c.Deadline))
		defer t.Stop()
		late = t.C
	}
	select {
	case <-c.done:
	case <-late:
		return c.late()
	case <-ctx.Done():
		e := over(ctx, actor.MayHaveRun,
			"the context ended before the reply came; the call continues")
		e.Object = c.Object
		return e
	}
	if c.res.Err != nil {
		return c.res.Err
	}
	if c.res.Encoding == uint8(codec.EncodingNone) {
		return nil
	}
	err := checkResult(c.res.Value, into)
	if err == nil && into != nil {
		err = actor.Unmarshal(c.res.Value, into)
	}
	if err != nil {
		e := &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Object: c.Object,
			Message: fmt.Sprintf("%s ran, but its result cannot be stored in a %T: %v", c.Method,
				into, err)}
		return e.WithCause(err)
	}
	return nil
}

// over returns the error for a context that is done.
func over(ctx context.Context, o actor.Outcome, message string) *actor.Error {
	e := &actor.Error{Code: actor.CodeCanceled, Outcome: o, Message: message}
	if ctx.Err() == context.DeadlineExceeded {
		e.Code = actor.CodeDeadline
	}
	return e.WithCause(context.Cause(ctx))
}
