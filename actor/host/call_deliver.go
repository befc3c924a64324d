package host

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Deliver gives a call to its object's mailbox, or refuses it at once. It does not block. It may
// call c.Respond before it returns. The calls of one object run in the order in which they were
// delivered, by the Host or by a Lane.
func (h *Host) Deliver(s ring.ShardID, c *Call) {
	if a, r := h.accept(s, c); r != nil {
		h.spawn(a, r)
	}
}

// accept delivers a call. If an event is to run now, accept returns it, and the caller must run it.
func (h *Host) accept(s ring.ShardID, c *Call) (*tenure.Activation, *run) {
	var sh *ownedShard
	if int(s) < len(h.shards) {
		sh = h.shards[s].Load()
	}
	if sh == nil {
		h.refuse(c, h.elsewhere(c.Object, "this node does not own the object"))
		return nil, nil
	}
	if shard.IsNested(c.Object.Key) { // only a nestedRef reaches those
		c.Respond(&Result{Err: refused(actor.CodeBadArgument, rootOf(c.Object),
			"cannot call the object: its key contains NUL")})
		return nil, nil
	}
	r, err := h.newRun(sh, c)
	if err != nil {
		err.Epoch, err.Token = uint64(sh.lease.Epoch()), uint64(sh.lease.Token())
		h.refuse(c, err)
		return nil, nil
	}
	if r == nil { // see courier.joinOverdue, serveDirect and checkSocket
		return nil, nil
	}
	return sh.deliver(r)
}

// newRun makes the event for a call, after the checks that do not need the object.
func (h *Host) newRun(sh *ownedShard, c *Call) (*run, *actor.Error) {
	cl := h.class(c.Object.Class)
	if (cl == nil || cl.reserved) && c.Visit == nil && h.reserved(c.Object.Class) {
		return nil, h.noAccess(c)
	}
	if cl == nil {
		return nil, h.noClass(c)
	}
	if err := h.guardInternal(cl, c); err != nil {
		return nil, err
	}
	if sh.serveDirect(cl, c) {
		return nil, nil
	}
	m, k := cl.method(c.Method), kind(c)
	if m == nil && c.Visit == nil {
		if isDelivery(c) {
			return sh.messageRun(cl, c)
		}
		if isSocketCheck(c) {
			return nil, sh.checkSocket(cl, c)
		}
		e := cl.socketEvent(c)
		if e == nil {
			return nil, h.noMethod(cl, c)
		}
		k = e
	}
	if c.Idempotent != "" {
		if err := hosting.CheckIdempotencyKey(c.Idempotent); err != nil {
			err.Object = c.Object
			return nil, err
		}
	}
	if h.opts.Authorize != nil && c.Visit == nil {
		if err := h.authorizeCall(c, k); err != nil {
			return nil, err
		}
	}
	inner := c.comesBack()
	if inner && !cl.policy.Reentrant && !cl.policy.Interleaved {
		return nil, c.cycle()
	}
	if !inner && sh.knownClosed(c.Object) { // it must not wait behind an event that does not end
		return nil, sh.refuseClosed(c.Object)
	}
	r := &run{call: c, kind: k, class: cl, method: m, s: sh}
	quiet := cl == h.family && cl.isQuiet(c.Method)
	r.Event = tenure.Event{Object: c.Object, Bytes: c.weight(), Inner: inner,
		Awaited: len(c.waitingChain()) > 0 || quiet, Lingers: quiet, Data: r, Callers: c.callers()}
	return h.charge(r)
}

// charge counts the bytes of a call until it is answered.
func (h *Host) charge(r *run) (*run, *actor.Error) {
	total := h.bytes.Add(int64(r.Bytes))
	if !h.opts.admitsCall(total, r.Bytes, r.Awaited, h.spareMemory) {
		h.overloadEnd.Store(int64(h.clock() + overloadTime))
		h.bytes.Add(-int64(r.Bytes))
		return nil, overloaded(r.Object, textBytes)
	}
	return r, nil
}

func (h *Host) refuse(c *Call, err *actor.Error) {
	h.counts.refused.Add(1)
	h.reportUnrun(c, err)
	c.Respond(&Result{Err: err, Epoch: err.Epoch, Token: err.Token})
}

// elsewhere is the error for a call that another node may run.
func (h *Host) elsewhere(id actor.ID, text string) *actor.Error {
	if h.closed.Load() {
		return &actor.Error{Code: actor.CodeStopping, Outcome: actor.DidNotRun, Retryable: true,
			Object: id}
	}
	return &actor.Error{Code: actor.CodeNotOwner, Outcome: actor.DidNotRun, Retryable: true,
		Object: id, Message: text}
}
