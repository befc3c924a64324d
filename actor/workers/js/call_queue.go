package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// A step may make thousands of calls, and cannot wait. Clients and mailboxes would refuse so many,
// so the calls wait here. They have passed the output gate by then, and so go on without their
// event or instance.

const (
	maxStubCalls = 1024 // in flight from an instance to one object: the client's MaxPerRef
	// callWindow is how many bytes of large arguments an instance has in flight at first. It grows
	// by as much after each stallTime without a reply: those calls may be waiting for a later one.
	callWindow = 32 << 20
	stallTime  = time.Second
)

// sharedRef is the one Ref with which an instance calls an object while it has calls under way. So
// its calls keep their order. instance.mu guards the other fields.
type sharedRef struct {
	actor.Ref
	calls, inFlight int
	last            chan struct{} // closed when the last queued call has left; nil: no queue
	replied         chan struct{} // wakes the first queued call; nil until a call is queued
	gaveUp          bool          // see awaitTurn; only the first queued call uses it

	series seriesTable

	isOld  bool      // the object has an old ID, so each call is queued
	target actor.Ref // see redirect
}

func (in *instance) ref(to actor.ID) *sharedRef {
	in.mu.Lock()
	defer in.mu.Unlock()
	ref := in.refs.find(to)
	if ref == nil {
		if to.Class == facetClass {
			ref = &sharedRef{Ref: in.findFacet(to)}
		} else if in.object != nil {
			ref = &sharedRef{Ref: in.object.state.Object(to.Class, to.Key)}
		} else {
			ref = &sharedRef{Ref: in.request.findObject(to)}
		}
		ref.isOld = in.iso.version.isOldID(to)
		in.refs.add(to, ref)
	}
	ref.calls++
	return ref
}

func (in *instance) unref(to actor.ID, ref *sharedRef) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if ref.calls--; ref.calls == 0 {
		in.refs.remove(to)
	}
}

// window paces the calls of an instance that have large arguments. instance.mu guards it.
type window struct {
	size            int           // callWindow, or less in a small budget: receivers need room too
	inFlight, extra int           // bytes; extra is the growth beyond size
	stalled         time.Duration // since a call has last left or been answered
	newest          *largeArgument
	turn            chan struct{} // held by the call that waits for room
	replied         chan struct{} // wakes that call
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Send implements seam.Sender.
func (c *outCall) Send(ctx context.Context, to actor.Ref) *actor.Pending {
	in, ref := c.in, c.ref
	isReady := c.gathering == nil && c.hold == nil && in.mayLeaveAtOnce()
	in.mu.Lock()
	if isReady && ref.last == nil && !ref.isOld && ref.inFlight < maxStubCalls &&
		c.enterBurst() && c.tryTurn() && (c.large == nil || len(in.window.turn) == 0) && c.admit() {
		in.mu.Unlock()
		return c.leave(ctx, to)
	}
	defer in.mu.Unlock()
	q := &queuedCall{outCall: c, ctx: ctx, to: to, before: ref.last, left: make(chan struct{})}
	ref.last = q.left
	if ref.replied == nil {
		ref.replied = make(chan struct{}, 1)
	}
	return hosting.NewPending(q)
}

// admit counts the call as in flight if its argument has room. Call it with instance.mu held.
func (c *outCall) admit() bool {
	if a, w := c.large, c.in.window; a != nil {
		// Each call's frame copies the argument. That of the last takes the original's charge.
		if w.inFlight > 0 && w.inFlight+c.size > w.size+w.extra ||
			a.calls > 1 && !c.in.calls.TryTake(c.size) {
			return false
		}
		c.unshare()
		w.inFlight, w.stalled = w.inFlight+c.size, 0
	}
	c.ref.inFlight++
	c.admitted = true
	return true
}

func (c *outCall) leave(ctx context.Context, to actor.Ref) *actor.Pending {
	var arg any
	if c.arg != nil {
		arg, c.arg = codec.SharedRaw(c.arg), nil
	}
	if c.fetch != nil {
		defer c.fetch.noteLeft(ctx, to)
	}
	if c.startStore != nil {
		if c.in.hasLease() {
			return c.startStore(ctx, leasedRef{to, c.in}, c.method, arg)
		}
		return c.startStore(ctx, to, c.method, arg)
	}
	return to.Start(ctx, c.method, arg)
}

// finish gives back all that the call has taken, whether it has left or not.
func (c *outCall) finish(replySize int) {
	in, size := c.in, c.size
	defer in.unref(c.id, c.ref)
	c.turn.End()
	in.mu.Lock()
	defer in.mu.Unlock()
	if c.large != nil && !c.unshare() {
		size = 0
	}
	in.calls.Release(callOverhead + size)
	c.leaveBurst(replySize)
	if !c.admitted {
		return
	}
	c.ref.inFlight--
	notify(c.ref.replied)
	w := in.window
	if c.size > smallValue {
		w.inFlight, w.stalled = w.inFlight-c.size, 0
		if w.inFlight == 0 {
			w.extra = 0
		}
		notify(w.replied)
	}
}

// queuedCall is a call that cannot leave yet.
type queuedCall struct {
	*outCall
	ctx          context.Context
	to           actor.Ref
	before, left chan struct{} // closed when the call before has left, and this one
}

// Wait implements hosting.Waiter. It needs no deadline for the queue, because the calls before it
// have earlier ones.
func (q *queuedCall) Wait(ctx context.Context, reply any) error {
	if q.before != nil {
		<-q.before
	}
	if q.hold != nil {
		q.hold()
		q.leaveQueue()
		return nil
	}
	if q.gathering != nil && !q.gathering.leavesInTime() {
		q.leaveQueue()
		if _, err := q.gatherArgument(q.ctx); err != nil {
			return err
		}
		return q.Send(q.ctx, q.to).Wait(ctx, reply)
	}
	var pending *actor.Pending
	flowing, err := q.gatherArgument(q.ctx)
	if err == nil && q.ref.isOld {
		err = q.redirect()
	}
	if err == nil {
		err = q.awaitRoom()
	}
	if err == nil {
		err = q.in.awaitLease()
	}
	if err == nil {
		pending = q.leave(q.ctx, q.to)
	}
	q.leaveQueue()
	if err != nil {
		return err
	} else if flowing != nil {
		return q.awaitFlowing(ctx, pending, flowing, reply)
	}
	return pending.Wait(ctx, reply)
}

// leaveQueue lets the next call of the stub go on.
func (q *queuedCall) leaveQueue() {
	q.in.mu.Lock()
	defer q.in.mu.Unlock()
	close(q.left)
	if q.ref.last == q.left {
		q.ref.last = nil
	}
}

// awaitRoom admits the first queued call of a stub, or returns why it cannot.
func (c *outCall) awaitRoom() error {
	c.awaitBurst()
	in := c.in
	in.mu.Lock()
	for c.ref.inFlight >= maxStubCalls {
		in.mu.Unlock()
		<-c.ref.replied
		in.mu.Lock()
	}
	in.mu.Unlock()
	if err := c.awaitTurn(); err != nil {
		return err
	}
	in.mu.Lock()
	w, admitted := in.window, c.large == nil && c.admit()
	in.mu.Unlock()
	if admitted || c.awaitWindow(w) {
		return nil
	}
	return in.iso.rt.budget.Refuse(budget.Calls)
}

// awaitWindow admits a call with a large argument. It gives up when the window has stalled for
// budget.MaxWait, and so do the calls behind it.
func (c *outCall) awaitWindow(w *window) bool {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	for !c.admit() {
		if w.stalled >= budget.MaxWait {
			return false
		}
		if !c.in.awaitReply(w.replied, stallTime) {
			w.extra, w.stalled = w.extra+w.size, w.stalled+stallTime
		}
	}
	return true
}

// awaitReply reports whether a reply comes within a time. It releases instance.mu meanwhile.
func (in *instance) awaitReply(replied <-chan struct{}, within time.Duration) bool {
	in.mu.Unlock()
	defer in.mu.Lock()
	select {
	case <-replied:
		return true
	case <-time.After(within):
		return false
	}
}
