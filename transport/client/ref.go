package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// sender sends the calls of a stream, over a connection or to the node in this process. The first
// send of a generation picks one. The stream keeps it while calls are in flight: calls on two
// connections could overtake each other.
type sender interface {
	// send sends one call, in order, without blocking. If sent is true, the answer follows through
	// ref.answered, exactly once. If not, a is the answer. The caller holds the ref's lock.
	send(c *call) (a answer, sent bool)
	// withdraw removes a call that has not been sent yet, and reports whether it could.
	withdraw(c *call) bool
	// usable reports whether a stream may pick this sender.
	usable() bool
}

// ref is one stream of calls to one object. It does the I/O and locking for the state machine in
// stream.go.
type ref struct {
	client *Client
	id     actor.ID
	stream uint64
	fault  error // the error of an invalid ID

	mu         sync.Mutex
	s          stream
	shard      ring.ShardID
	placed     bool // shard is known
	sender     sender
	senderNode ring.NodeID

	// Most references have one call at a time. With this room, their stream allocates nothing.
	queue   [1]*call
	actions [1]action
}

func (r *ref) ID() actor.ID { return r.id }

// Call implements actor.Ref.
func (r *ref) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	b, enc, err := encode(arg)
	if err != nil {
		return r.badArgument(method, err)
	}
	c, err := r.enter(ctx, method, enc, b, opts, false)
	if err != nil {
		return err
	}
	c.await(ctx)
	return c.result(reply)
}

// await waits until the call is complete. When ctx ends, it gives the call up, which completes it
// at once. It is called once, and only for a call that is not shared.
func (c *call) await(ctx context.Context) {
	if done := ctx.Done(); done == nil {
		<-c.finished
	} else {
		select {
		case <-c.finished:
		case <-done:
			c.ref.giveUp(c, codeOf(ctx))
			<-c.finished
		}
	}
	// A call completes once, so the channel is unused from here on.
	c.ref.client.signals.Put(c.finished)
	c.finished = nil
}

// Start implements actor.Ref.
func (r *ref) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	b, enc, err := encode(arg)
	if err != nil {
		return hosting.NewPending(refused{r.badArgument(method, err)})
	}
	c, err := r.enter(ctx, method, enc, b, opts, true)
	if err != nil {
		return hosting.NewPending(refused{err})
	}
	return hosting.NewPending(c)
}

// refused is a call that failed before it entered the stream.
type refused struct{ err error }

func (r refused) Wait(context.Context, any) error { return r.err }

func (r *ref) badArgument(method string, err error) error {
	return failed(r.id, actor.CodeBadArgument, "the argument of %s cannot be encoded: %v", method,
		err).WithCause(err)
}

// enter checks a call and adds it to the stream. If watch is set, no goroutine waits for ctx to
// end, so enter registers a function for that.
func (r *ref) enter(
	ctx context.Context, method string, enc transport.Encoding, arg []byte, opts []actor.CallOption,
	watch bool,
) (*call, error) {
	if err := r.check(ctx, method, arg); err != nil {
		return nil, err
	}
	options := hosting.ApplyCallOptions(opts)
	if options.Err != nil {
		e := *options.Err
		e.Object = r.id
		return nil, &e
	}
	cl := r.client
	var chain []string
	if cl.opts.inner().Chain != nil {
		if chain = cl.opts.inner().Chain(ctx); len(chain) > transport.MaxChain {
			return nil, failed(
				r.id, actor.CodeCallCycle, "cannot make call %d of a chain: the limit is %d, "+
					"even if no caller waits for a result; continue from an alarm",
				len(chain), transport.MaxChain,
			)
		}
	}
	caller := hosting.CallerOf(ctx)
	if err := checkCaller(caller); err != nil {
		err.Object = r.id
		return nil, err
	}
	if n := cl.calls.Add(1); n > int64(cl.opts.MaxCalls) {
		cl.calls.Add(-1)
		e := failed(
			r.id, actor.CodeOverloaded,
			"%d calls of this client are underway: wait for some, or raise Options.MaxCalls",
			cl.opts.MaxCalls,
		)
		e.Overloaded = true
		return nil, e
	}
	c := newCall(r, watch)
	c.method = method
	c.encoding = enc
	c.arg = arg
	c.size = len(arg)
	c.chain = chain
	if c.idempotent = options.Idempotent; c.idempotent != "" {
		c.began = uint32(time.Now().Unix())
	}
	c.repeatable, c.caller = c.idempotent != "", (*transport.Principal)(caller)
	c.trace, c.series = tracing.From(ctx), transport.SeriesOf(ctx)
	if len(chain) > 0 && cl.opts.inner().Waiting != nil {
		c.waiting = cl.opts.inner().Waiting(ctx)
	}
	if len(chain) > 0 && cl.opts.inner().Cause != nil {
		c.cause = cl.opts.inner().Cause(ctx)
	}
	deadline, has := ctx.Deadline()
	if !has {
		deadline = time.Now().Add(cl.opts.Timeout)
	}
	c.deadline = deadline

	r.mu.Lock()
	defer r.mu.Unlock()
	if !has {
		cl.timers[r.stream%timerLists].add(c)
	}
	if watch && ctx.Done() != nil {
		c.unwatch = context.AfterFunc(ctx, func() { r.giveUp(c, codeOf(ctx)) })
	}
	v := r.row()
	r.s.enter(c, &v)
	r.execute(&v)
	return c, nil
}

// checkCaller returns an error if p is invalid. A node could not decode such a caller, and would
// refuse the whole call as not understood.
func checkCaller(p *actor.Principal) *actor.Error {
	if p == nil || len(p.Role) <= transport.MaxCaller && len(p.Name) <= transport.MaxCaller &&
		utf8.ValidString(p.Role) && utf8.ValidString(p.Name) {
		return nil
	}
	return failed(actor.ID{}, actor.CodeBadArgument,
		"the caller %.40q %.40q: want a role and a name of at most %d bytes of UTF-8 each", p.Role,
		p.Name, transport.MaxCaller)
}

func (r *ref) check(ctx context.Context, method string, arg []byte) error {
	switch {
	case r.fault != nil:
		return r.fault
	case ctx == nil:
		return failed(r.id, actor.CodeBadArgument, "%.100s: the context is nil", method)
	case method == "" || len(method) > transport.MaxMethod:
		return failed(
			r.id, actor.CodeBadArgument, "method %.40q: want a name of 1 to %d bytes", method,
			transport.MaxMethod,
		)
	case !utf8.ValidString(method):
		return failed(r.id, actor.CodeBadArgument, "method %.40q is not UTF-8", method)
	case len(arg) > maxPayload:
		return failed(
			r.id, actor.CodeBadArgument, "the argument of %s has %d bytes; at most %d are allowed",
			method, len(arg), maxPayload,
		)
	case r.client.closed.Load():
		return failed(r.id, actor.CodeStopping, "the client is closed")
	case ctx.Err() != nil:
		e := failed(r.id, codeOf(ctx), "the call's context had ended before the call started")
		return e.WithCause(context.Cause(ctx))
	}
	return nil
}

// row returns the current row of the routing table for the ref's shard. The caller holds the lock.
func (r *ref) row() routeRow {
	t := r.client.table.Load()
	if t == nil {
		return routeRow{}
	}
	if !r.placed {
		r.shard, r.placed = ring.ShardOf(r.id.Class, r.id.Key, len(t.hints)), true
	}
	v := routeRow{routes: t.routes, shard: r.shard}
	if h := t.hints[r.shard].Load(); h != nil {
		v.hint = *h
	}
	if v.health = r.client.health.load(); v.health != nil {
		v.now = time.Now()
	}
	return v
}

// answered handles the answer to a call that was sent.
func (r *ref) answered(c *call, a answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.applyAnswer(c, a)
}

func (r *ref) applyAnswer(c *call, a answer) {
	v := r.row()
	r.s.answered(c, a, &v)
	r.execute(&v)
}

// giveUp completes a call that its caller no longer waits for.
func (r *ref) giveUp(c *call, why actor.Code) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.done {
		return
	}
	c.giveUpCode = why
	if c.state == callFlying && r.sender.withdraw(c) {
		// Complete the call before its answer. Otherwise the stream sends it to the next node.
		a := answer{kind: answerUnsent, text: "still connecting"}
		r.s.withdrawn(c, a)
		r.execute(nil)
		r.applyAnswer(c, a)
		return
	}
	r.s.giveUp(c)
	r.execute(nil)
}

// retry continues after a back-off.
func (r *ref) retry() {
	r.client.backingOff.Add(-1)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.client.closed.Load() {
		for len(r.s.queue) > 0 {
			c := r.s.queue[0]
			c.giveUpCode = actor.CodeStopping
			r.s.giveUp(c)
			r.execute(nil)
		}
	}
	v := r.row()
	r.s.retry(&v)
	r.execute(&v)
}

// execute carries out the stream's actions, and those that follow from them at once. The caller
// holds the lock.
func (r *ref) execute(v *routeRow) {
	type unsent struct {
		c *call
		a answer
	}
	var back []unsent
	for i := range r.s.actions {
		switch a := &r.s.actions[i]; a.kind {
		case actSend:
			if a.fresh && (r.sender == nil || r.senderNode != a.node || !r.sender.usable()) {
				r.sender, r.senderNode = r.client.senderTo(a.node, v.routes, r.stream), a.node
			}
			if ans, sent := r.sender.send(a.call); !sent {
				back = append(back, unsent{a.call, ans})
			}
		case actComplete:
			r.complete(a.call, a.completion, &a.answer)
		case actLearn:
			r.client.learnHint(r.shard, a.hint)
		case actFetch:
			r.client.fetchRing()
		case actRetry:
			pause := crowdPause(r.client.backingOff.Add(1), rand.Uint64())
			time.AfterFunc(a.delay+pause, r.retry)
		}
	}
	for _, b := range back {
		r.applyAnswer(b.c, b.a)
	}
}

func (r *ref) complete(c *call, how completion, a *answer) {
	if c.list != nil {
		c.list.remove(c)
	}
	if c.unwatch != nil {
		c.unwatch()
	}
	c.reply, c.err = a.reply, c.completionError(how, a)
	c.arg, c.unwatch = nil, nil
	r.client.calls.Add(-1)
	c.finish()
}

// target returns the node that the stream's calls go to, for messages.
func (r *ref) target() string { return r.client.nodeText(r.senderNode) }

// callJSON is Call with the argument and the result as JSON bytes. A missing argument is sent as an
// empty one with the encoding JSON, so that the owner replies in JSON.
func (r *ref) callJSON(ctx context.Context, method string, arg []byte,
	opts []actor.CallOption) ([]byte, error) {
	c, err := r.enter(ctx, method, transport.EncodingJSON, arg, opts, false)
	if err != nil {
		return nil, err
	}
	c.await(ctx)
	if c.err != nil {
		return nil, c.err
	}
	switch c.reply.Encoding {
	case transport.EncodingNone:
		return nil, nil
	case transport.EncodingJSON:
		return c.reply.Result, nil
	}
	e := &actor.Error{
		Code:    actor.CodeInternal,
		Outcome: actor.Ran,
		Object:  r.id,
		Message: "the JSON call ran, but its reply is not JSON",
	}
	return nil, e.WithCause(errors.ErrUnsupported)
}
