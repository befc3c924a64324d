package host

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/list"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/transport"
)

// maxOutgoing is how many calls of one reference may wait until they can leave. The class of a
// family has a limit of its own: JavaScript starts thousands of calls in one step, and cannot wait.
const maxOutgoing = 1024

// outRef is a reference that an object's code holds to another object.
//
// Its calls leave in the order in which they were made. A call leaves when all batches that the
// calling object submitted before it are applied, and the lease is valid. Otherwise the other
// object could act on a write that is lost later, or for a former owner.
type outRef struct {
	b  *instance
	id actor.ID
	to actor.Ref // nil if the host cannot reach other objects

	mu      sync.Mutex
	held    list.Queue[*outCall]
	sending bool
}

// Object implements hosting.Runtime.
func (b *instance) Object(class, key string) actor.Ref {
	r := &outRef{b: b, id: actor.ID{Class: class, Key: key}}
	if objects := b.s.h.opts.Objects; objects != nil {
		r.to = objects(r.id)
	}
	return r
}

// ID implements actor.Ref.
func (o *outRef) ID() actor.ID { return o.id }

// Call implements actor.Ref.
func (o *outRef) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	p := o.start(ctx, method, arg, opts, true)
	if ctx == nil {
		ctx = context.Background() // start has refused the call
	}
	return p.Wait(ctx, reply)
}

// Start implements actor.Ref.
func (o *outRef) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	return o.start(ctx, method, arg, opts, false)
}

// start starts a call. waits says that the event is certain to wait for the answer.
func (o *outRef) start(ctx context.Context, method string, arg any, opts []actor.CallOption,
	waits bool) *actor.Pending {
	c := &outCall{ref: o, method: method, left: make(chan struct{})}
	c.to = tenure.Outgoing{To: o.id, Certain: waits}
	// This is a guess: the owner of o.id may run another version of the class.
	if cl := o.b.s.h.class(o.id.Class); cl != nil {
		c.to.LetsIn = cl.policy.Interleaved || cl.policy.Reentrant && waits
	}
	c.opts = slices.Clone(opts) // the class may change its slice before the call leaves
	r, err := o.b.inside(ctx)
	if err != nil {
		if e := (*actor.Error)(nil); errors.As(err, &e) && e.Code == actor.CodeNotInEvent &&
			e.Message == "" {
			e.Message, e.Outcome = "an object called another outside of its running event: pass "+
				"on the context that the method was given", actor.DidNotRun
		}
		return c.fail(err)
	}
	if o.to == nil {
		return c.fail(&actor.Error{Code: actor.CodeUnreachable, Outcome: actor.DidNotRun,
			Object: o.id, Message: "this host cannot call other objects"})
	}
	if _, isNested := o.to.(nestedRef); !isNested {
		if err := o.id.Validate(); err != nil {
			return c.fail(err) // its message shows only the printable part of the key
		}
	}
	if sender, ok := arg.(seam.Sender); ok {
		c.arg = sender
	} else if arg != nil {
		encoded, err := actor.Marshal(arg)
		if err != nil {
			e := &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.DidNotRun,
				Object:  rootOf(o.id),
				Message: "the argument of " + method + " cannot be encoded: " + err.Error()}
			return c.fail(e.WithCause(err))
		}
		if encoded != nil {
			c.arg = codec.SharedRaw(encoded)
		}
	}
	o.mu.Lock()
	full := o.held.Len() >= maxOutgoing && o.b.s.h.classOf(o.b) != o.b.s.h.family
	if !full {
		o.held.Push(c)
	}
	o.mu.Unlock()
	if full {
		return c.fail(&actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun,
			Overloaded: true, Object: o.id,
			Message: "1,024 calls of this Ref are waiting for earlier writes; wait for some of " +
				"them, or call Sync"})
	}
	c.ctx, c.cancel = detached(ctx, r)
	if waits {
		c.ctx = awaitedCall{c.ctx}
	}
	if err := o.b.push(ctx, r, c, true); err != nil {
		c.err = err
		c.opened(tenure.WhyReset)
	} else {
		c.from = r
	}
	return hosting.NewPending(c)
}

// detached returns the context of a call. It keeps the values and the deadline of ctx. It is
// canceled with ctx while the event runs, but not by the end of the event, because a call that was
// started continues after that.
func detached(ctx context.Context, r *run) (context.Context, context.CancelFunc) {
	out, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if d, ok := ctx.Deadline(); ok {
		inner := cancel
		var timed context.CancelFunc
		out, timed = context.WithDeadline(out, d)
		cancel = func() { timed(); inner() }
	}
	if doneInEvent(ctx) == nil {
		return out, cancel
	}
	stop := context.AfterFunc(ctx, func() {
		r.mu.Lock()
		over := r.over
		r.mu.Unlock()
		if !over {
			cancel()
		}
	})
	return out, func() { stop(); cancel() }
}

// outCall is one call of an outRef. It implements hosting.Waiter.
type outCall struct {
	ref    *outRef
	from   *run // the event whose writes the call has submitted; nil: none
	to     tenure.Outgoing
	method string
	arg    any // nil, a codec.SharedRaw or a seam.Sender
	opts   []actor.CallOption
	ctx    context.Context
	cancel context.CancelFunc

	open bool // the call may leave, or has failed; guarded by ref.mu
	err  error
	p    *actor.Pending
	left chan struct{} // closed when p or err is set for good
}

func (c *outCall) fail(err error) *actor.Pending {
	c.err = err
	close(c.left)
	return hosting.NewPending(c)
}

// opened notes that the writes before the call are applied, or never will be. It sends all calls at
// the front of the queue that may leave.
func (c *outCall) opened(why tenure.Why) {
	if why != 0 && c.err == nil {
		e := c.ref.b.unsent(why)
		e.Outcome, e.Object = actor.DidNotRun, rootOf(c.ref.id)
		c.err = e
	}
	o := c.ref
	o.mu.Lock()
	c.open = true
	if o.sending { // another goroutine sends, and will send this call too
		o.mu.Unlock()
		return
	}
	o.sending = true
	for o.held.Len() > 0 && (*o.held.Front()).open {
		next := o.held.Pop()
		o.mu.Unlock()
		next.send()
		o.mu.Lock()
	}
	o.sending = false
	o.mu.Unlock()
}

// unsent returns the error for a call that never left.
func (b *instance) unsent(why tenure.Why) *actor.Error {
	if f := b.broken.Load(); why == tenure.WhyReset && f != nil {
		return f.of(actor.DidNotRun)
	}
	b.s.mu.Lock()
	cause := b.s.why
	b.s.mu.Unlock()
	return moved(b.id(), b.s.lease, cause)
}

func (c *outCall) send() {
	if c.err == nil {
		if sender, ok := c.arg.(seam.Sender); ok {
			c.p = sender.Send(c.ctx, c.ref.to)
		} else {
			c.p = c.ref.to.Start(c.ctx, c.method, c.arg, c.opts...)
		}
		c.arg = nil
	}
	close(c.left)
}

// Wait implements hosting.Waiter. The event does not have the turn while it waits.
func (c *outCall) Wait(ctx context.Context, into any) error {
	err := c.awaitResult(ctx, into)
	if err != nil && c.from != nil {
		limiting{c.from}.noteFailedCall(err)
	}
	return err
}

func (c *outCall) awaitResult(ctx context.Context, into any) error {
	r, _ := ctx.Value(runKey{}).(*run)
	mine := r != nil && r.b == c.ref.b
	// Each waiter links a copy of its own into the event's list. A node that is linked twice would
	// make that list a loop.
	to := c.to
	if mine {
		if err := r.b.publish(ctx, r); err != nil {
			return err
		}
		r.b.calls(r, &to)
		r.b.leave(r)
	}
	// Decode the answer only when the event has the turn again: into may point to the class's
	// memory, which another event may use until then.
	var raw codec.SharedRaw
	err := c.awaitReply(ctx, &raw)
	if c.cancel != nil && ctx.Err() == nil {
		c.cancel() // release the context: the call is over
	}
	if mine {
		r.b.called(r, &to)
		if e := r.b.comeBack(r); e != nil {
			return e
		}
	}
	if err != nil || into == nil || raw == nil {
		return err
	}
	if err := actor.Unmarshal(raw, into); err != nil {
		e := &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran,
			Object:  rootOf(c.ref.id),
			Message: c.method + " ran, but its result cannot be stored: " + err.Error()}
		return e.WithCause(err)
	}
	return nil
}

func (c *outCall) awaitReply(ctx context.Context, raw *codec.SharedRaw) error {
	select {
	case <-c.left:
	case <-doneInEvent(ctx):
		return waited(rootOf(c.ref.id), context.Cause(ctx), actor.MayHaveRun,
			"waiting for the writes before the call")
	}
	if c.err != nil {
		return c.err
	}
	return c.p.Wait(ctx, raw)
}

// Chain returns the objects that wait for a call made with ctx, outermost first: the callers of the
// event that ctx belongs to, and its own object. Without an event, it returns the object of
// transport.WithVia.
func Chain(ctx context.Context) []string {
	r, ok := ctx.Value(runKey{}).(*run)
	if !ok {
		if via := transport.ViaOf(ctx); via != "" {
			return []string{via}
		}
		return nil
	}
	chain := r.call.waitingChain()
	chain = append(make([]string, 0, len(chain)+1), chain...)
	if r.isNested() { // it calls as its root does
		return endChainWith(chain, r.root())
	}
	return append(chain, r.Object.String())
}

// awaitedCall is the context of a call whose answer an event is certain to wait for.
type awaitedCall struct{ context.Context }

type awaitedCallKey struct{}

func (w awaitedCall) Value(key any) any {
	if key == (awaitedCallKey{}) {
		return true
	}
	return w.Context.Value(key)
}

// Waiting returns how many objects at the end of Chain are certain to wait until the call made with
// ctx is answered.
func Waiting(ctx context.Context) int {
	if r, ok := ctx.Value(runKey{}).(*run); ok && ctx.Value(awaitedCallKey{}) != nil &&
		!r.isNested() {
		return len(r.Callers) + 1
	}
	return 0
}

// calls notes that r waits for a call, so that a call cycle is found.
func (b *instance) calls(r *run, w *tenure.Outgoing) {
	var buf acts
	b.s.mu.Lock()
	out := b.s.t.Calls(buf[:0], &r.Event, w)
	b.s.applyLocked(out)
	b.s.do(out)
}

func (b *instance) called(r *run, w *tenure.Outgoing) {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	b.s.t.Called(&r.Event, w)
}
