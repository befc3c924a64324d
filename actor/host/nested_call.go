package host

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// Only its parent calls a nested activation, and always within the process. So a call is never sent
// twice, and needs neither Authorize nor an idempotency key.

// Ref implements seam.Nested.
func (n *nest) Ref() actor.Ref { return &outRef{b: n.owner, id: n.id, to: nestedRef{n}} }

// nestedRef delivers calls to a nested activation at once.
type nestedRef struct{ *nest }

// ID implements actor.Ref.
func (n nestedRef) ID() actor.ID { return n.id }

// Call implements actor.Ref.
func (n nestedRef) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	return n.Start(ctx, method, arg, opts...).Wait(ctx, reply)
}

// Start implements actor.Ref.
func (n nestedRef) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	c := &nestedCall{to: n.nest, done: make(chan struct{}), passed: ctx.Value(seam.PassedKey{})}
	c.Call = Call{Object: n.id, Method: method, Chain: endChainWith(Chain(ctx), rootOf(n.id)),
		Cause: Cause(ctx), Caller: hosting.CallerOf(ctx), Trace: tracing.From(ctx), Order: c,
		Respond: c.finish}
	c.Deadline, _ = ctx.Deadline()

	if r, err := c.newRun(arg, hosting.ApplyCallOptions(opts)); err != nil {
		c.finish(&Result{Err: err})
	} else {
		c.deliver(r)
	}
	return hosting.NewPending(c)
}

// endChainWith adds root to a chain of callers, unless it is the last one already.
func endChainWith(chain []string, root actor.ID) []string {
	name := root.String()
	if n := len(chain); n > 0 && chain[n-1] == name {
		return chain
	}
	return append(chain, name)
}

// nestedCall is one call of a nestedRef. It implements hosting.Waiter, and is its own Order.
type nestedCall struct {
	Call
	to   *nest
	done chan struct{}
	res  Result

	passed any // see seam.PassedKey
}

func (*nestedCall) NoteRefusal()        {}
func (*nestedCall) WouldOvertake() bool { return false }

func (c *nestedCall) newRun(arg any, o hosting.CallOptions) (*run, *actor.Error) {
	if f := c.to.err.Load(); f != nil {
		return nil, c.to.refusal(f)
	}
	if o.Err != nil {
		return nil, o.Err
	}
	if o.Idempotent != "" && !shard.IsAutomaticKey(o.Idempotent) {
		return nil, refused(actor.CodeBadArgument, c.Object, "cannot call a facet with an "+
			"idempotency key; give the key to the call of its root object")
	}

	if arg != nil {
		var err error
		c.Encoding = uint8(codec.EncodingMsgpack)
		if c.Arg, err = actor.Marshal(arg); err != nil {
			return nil, refused(actor.CodeBadArgument, c.Object,
				"the argument of %s cannot be encoded: %v", c.Method, err)
		}
	}

	s := c.to.owner.s
	cl := s.h.family
	r := &run{call: &c.Call, kind: &c.Call, class: cl, method: cl.method(c.Method), s: s}
	if r.method == nil {
		return nil, cl.NoMethod(c.Method)
	}
	// The call continues the root's work, so it may begin while the shard is drained.
	r.Event = tenure.Event{Object: c.Object, Bytes: c.weight(), Inner: true, Awaited: true,
		Lingers: cl.isQuiet(c.Method), Data: r}
	return s.h.charge(r)
}

// deliver checks the handle under the lock. Otherwise the call could reach the next activation of
// the same name.
func (c *nestedCall) deliver(r *run) {
	var buf acts
	s := r.s
	r.watch()
	r.measure()
	r.beginSpan()

	s.mu.Lock()
	out := buf[:0]
	if f := c.to.err.Load(); f != nil {
		out = append(out, tenure.Action{Kind: tenure.ActRespond, Event: &r.Event,
			Reply: &Result{Err: c.to.refusal(f)}})
	} else {
		out = s.t.Deliver(out, &r.Event, &r.class.policy)
		s.applyLocked(out)
	}
	s.do(out)
}

// finish is the only way by which an error leaves a nested activation.
func (c *nestedCall) finish(res *Result) {
	c.res = *res
	if res.Err != nil {
		e := *res.Err
		e.Object = rootOf(e.Object)
		c.res.Err = &e
	}
	close(c.done)
}

// Wait implements hosting.Waiter.
func (c *nestedCall) Wait(ctx context.Context, into any) error {
	root := rootOf(c.Object)
	select {
	case <-c.done:
	case <-doneInEvent(ctx):
		return waited(root, context.Cause(ctx), actor.MayHaveRun, "waiting for the facet")
	}

	if c.res.Err != nil {
		return c.res.Err
	}
	if into == nil || c.res.Encoding == uint8(codec.EncodingNone) {
		return nil
	}
	if err := actor.Unmarshal(c.res.Value, into); err != nil {
		e := &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Object: root,
			Message: fmt.Sprintf("%s ran, but its result cannot be stored: %v", c.Method, err)}
		return e.WithCause(err)
	}
	return nil
}
