package host

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// messageEvent is the delivery of a message. It comes as a call of a reserved method: see package
// post. That call succeeds if and only if the message has a receipt.
type messageEvent struct {
	*Call      // the delivery
	call  Call // what the method sees
	env   post.Envelope
	labelled

	receipt  bool        // the event's writes have the receipt
	done     atomic.Bool // they were submitted
	repeated atomic.Bool // an earlier event has stored the receipt
}

// isDelivery reports whether c brings a message. Only hosts send these, so there is neither a
// caller nor an object that waits. For all others the method does not exist.
func isDelivery(c *Call) bool {
	return strings.HasPrefix(c.Method, post.MethodPrefix) && c.Caller == nil && len(c.Chain) == 0 &&
		actor.Encoding(c.Encoding) == actor.EncodingMsgpack
}

// messageRun is Host.newRun for a delivery.
func (s *ownedShard) messageRun(cl *class, c *Call) (*run, *actor.Error) {
	e := &messageEvent{Call: c}
	var raw []byte
	err := actor.Unmarshal(c.Arg, &raw)
	if err == nil {
		e.env, err = post.DecodeEnvelope(raw)
	}
	if err != nil {
		return nil, refused(actor.CodeBadArgument, c.Object, "cannot read the message: %v", err)
	}
	if s.knownClosed(c.Object) {
		return nil, closedError(c.Object)
	}
	// With the deadline of the delivery, a method that needs longer could never succeed.
	e.call = Call{Object: c.Object, Method: e.env.Method,
		Deadline: time.Now().Add(s.h.opts.AlarmTimeout)}
	r := &run{call: &e.call, kind: e, class: cl, s: s}
	r.Event = tenure.Event{Object: c.Object, Bytes: c.weight(), Data: r}
	return s.h.charge(r)
}

func (e *messageEvent) execute(r *run) ending {
	receipts, err := e.receipts(r)
	if err != nil {
		return r.fail(skipped, notRun(err))
	}
	if receipts.Has(e.env.Seq) {
		// The receipt may not be durable yet, so the answer must pass the output gate.
		if e.repeated.Store(true); mutReceiptNotHeld() {
			return skipped
		}
		return returned
	}
	if refusal := e.check(r); refusal != nil {
		return r.fail(skipped, refusal)
	}
	if end := r.admitCode(e.env.Again && r.s.probation.orphan != 0); end != notEnded {
		return end
	}
	m, arg, refusal := r.decode(e.env.Method, e.env.Arg)
	if refusal != nil {
		return r.fail(skipped, refusal)
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	value, _, err := m.Call(r, r.b.object, arg, encodingOf(e.env.Arg))
	var failure *actor.Error
	if err != nil {
		failure = actor.Returned(err)
		failure.Relayed = !failure.Object.IsZero() && failure.Object != r.Object
		if !retry.IsResult(failure) {
			return r.fail(returned, failure)
		}
	}
	err = r.b.addLast(r, func() ([]shard.Write, error) { return e.result(r, value, failure) })
	if err != nil { // the method's writes must not stay without the receipt
		return r.fail(resetting, actor.Returned(err))
	}
	if e.receipt = true; failure != nil {
		return r.fail(returned, failure)
	}
	return returned
}

func (e *messageEvent) receipts(r *run) (post.Receipts, error) {
	b := instanceOf(r.a)
	raw, _, err := b.read(r, post.ReceiptsKey(r.Object, e.env.Origin))
	if err != nil {
		return nil, err
	}
	receipts, err := post.DecodeReceipts(raw)
	return receipts, b.workFailed(err)
}

// check decides whether the method may run. It comes after the receipts: a message that has run is
// done, whatever the class or Authorize say now.
func (e *messageEvent) check(r *run) *actor.Error {
	if r.class.method(e.env.Method) == nil {
		return r.class.NoMethod(e.env.Method)
	}
	if r.class.policy.Interleaved && e.stillRuns(r) {
		return overloaded(r.Object, "an earlier delivery of the message still runs")
	}
	return r.s.h.Authorize(r.s.h.posting, actor.Access{Object: r.Object, Action: actor.ActionCall,
		Method: e.env.Method, Via: e.env.From})
}

// stillRuns reports whether another delivery of the message is outside. Both would store a receipt.
func (e *messageEvent) stillRuns(r *run) (runs bool) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.a.EachInProgress(func(ev *tenure.Event) {
		if o, ok := ev.Data.(*run).kind.(*messageEvent); ok && o != e {
			runs = runs || o.env.Origin == e.env.Origin && o.env.Seq == e.env.Seq
		}
	})
	return runs
}

// result returns the writes of the receipt and the reply. It reads the receipts again, because
// other messages may have run while the method was outside.
func (e *messageEvent) result(r *run, value []byte, failure *actor.Error) ([]shard.Write, error) {
	receipts, err := e.receipts(r)
	if err != nil {
		return nil, err
	}
	ws := []shard.Write{{Key: post.ReceiptsKey(r.Object, e.env.Origin),
		Value: receipts.With(&e.env).Encode()}}
	if e.env.ReplyTo != "" {
		reply := e.env.Reply(e.env.From, r.s.work.office.Origin(), value, failure)
		ws = append(ws, reply.Writes(r.Object, post.MaxWaiting)...) // Send never gets that far
	}
	return ws, nil
}

func (e *messageEvent) submitted(*run) { e.done.Store(e.receipt) }

func (e *messageEvent) respond(r *run, res *Result) {
	if e.done.Load() && res.Err != nil { // an error with a name
		if e.env.ReplyTo == "" {
			r.s.h.counts.unheardErrors.Add(1)
			r.s.h.log.Warn("a message ended with an error", "effect", "it is not retried",
				"object", r.Object, "method", e.env.Method, "from", e.env.From,
				"error", textOf(res.Err))
		}
		res = new(Result)
	}
	e.Call.respond(r, res)
}
