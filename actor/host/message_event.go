package host

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// messageEvent is the delivery of a message. It comes as a call of a reserved method: see package
// post. That call succeeds if and only if the message has a receipt.
type messageEvent struct {
	*Call      // the delivery
	call  Call // what the method sees
	env   post.Envelope
	key   []byte // of the receipts; nil until it is needed
	labelled
	retried

	receipt  bool        // the event's writes have the receipt
	done     atomic.Bool // they were submitted
	repeated atomic.Bool // an earlier event has stored the receipt

	bundle *bundle       // nil: the message came alone, and needs no report
	before *messageEvent // in the bundle
	began  atomic.Int64  // 1 + when the class's code began, by Host.clock; 0: it has not
	answer *Result       // for the bundle, under the shard's lock
}

// isDelivery reports whether c brings a message. Only hosts send these, so there is neither a
// caller nor an object that waits. For all others the method does not exist.
func isDelivery(c *Call) bool {
	return strings.HasPrefix(c.Method, post.MethodPrefix) && c.Caller == nil && len(c.Chain) == 0 &&
		codec.Encoding(c.Encoding) == codec.EncodingMsgpack
}

// messageRun is Host.newRun for a delivery. It returns no run if another one will answer c.
func (s *ownedShard) messageRun(cl *class, c *Call) (*run, *actor.Error) {
	var all []post.Envelope
	var raw []byte
	err := actor.Unmarshal(c.Arg, &raw)
	if err == nil {
		all, err = post.Unpack(raw)
	}
	if err != nil {
		return nil, refused(actor.CodeBadArgument, c.Object, "cannot read the message: %v", err)
	}
	if s.knownClosed(c.Object) {
		return nil, closedError(c.Object)
	}
	if s.work.courier.joinOverdue(c, &all[0]) {
		return nil, nil
	}
	if len(all) == 1 && !all[0].Again {
		r := (&messageEvent{Call: c, env: all[0]}).newRun(s, cl)
		r.Bytes = c.weight()
		return s.h.charge(r)
	}
	b := &bundle{s: s, object: c.Object, envelopes: all, call: c, since: s.h.clock()}
	r := b.nextRun(cl)
	r.Bytes = c.weight()
	if _, refusal := s.h.charge(r); refusal != nil {
		return nil, refusal
	}
	// Only the first message counts for the mailbox, which the others must not close to callers.
	r.Bytes = callOverhead + len(all[0].Arg)
	b.bytes = c.weight() - r.Bytes
	return r, nil
}

func (e *messageEvent) newRun(s *ownedShard, cl *class) *run {
	// With the deadline of the delivery, a method that needs longer could never succeed.
	e.call = Call{Object: e.Object, Method: e.env.Method,
		Trace:    tracing.Decode([]byte(e.env.Trace)),
		Deadline: time.Now().Add(s.h.opts.AlarmTimeout)}
	r := &run{call: &e.call, kind: e, class: cl, method: cl.methods[e.env.Method], s: s}
	r.Event = tenure.Event{Object: e.Object, Message: true, Data: r}
	return r
}

func (e *messageEvent) hasReceipt() bool { return e.done.Load() || e.repeated.Load() }

func (e *messageEvent) execute(r *run) ending {
	// The last batch of the message before may have been dropped. This one must not overtake it.
	if e.before != nil && !e.before.hasReceipt() {
		return r.fail(skipped, overloaded(r.Object, "the message before this one has failed"))
	}
	done, err := e.receipts(r).Has(e.env.Seq)
	if err != nil {
		return r.fail(skipped, notRun(instanceOf(r.a).workFailed(err)))
	}
	if done {
		// The receipt may not be durable yet, so the answer must pass the output gate.
		e.repeated.Store(true)
		e.bundle.deliverNext(e, r)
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
	if e.bundle != nil {
		e.began.Store(int64(r.s.h.clock()) + 1)
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	value, _, err := m.Call(r, r.b.object, arg, encodingOf(e.env.Arg))
	// As a failure, the message would wait for its sender's next try, and so would those behind it.
	for isReplaced(err, r.Object) && r.Err() == nil {
		value, _, err = m.Call(r, r.b.object, arg, encodingOf(e.env.Arg))
	}
	r.settle(err, !retry.IsResult(err))
	var failure *actor.Error
	if err != nil {
		failure = hosting.Returned(err)
		failure.Relayed = !failure.Object.IsZero() && failure.Object != r.Object
		if !retry.IsResult(failure) {
			return r.fail(returned, failure)
		}
	}
	err = r.b.addLast(r, func() ([]shard.Write, error) { return e.result(r, value, failure) })
	if err != nil { // the method's writes must not stay without the receipt
		return r.fail(resetting, hosting.Returned(err))
	}
	e.bundle.deliverNext(e, r)
	e.receipt = true
	if failure != nil {
		return r.fail(returned, failure)
	}
	return returned
}

func (e *messageEvent) receipts(r *run) post.Book {
	if e.key == nil {
		e.key = post.ReceiptsKey(r.Object, e.env.Origin)
	}
	return post.Book{Getter: r.work().Reader, Key: e.key, Spans: post.MaxSpans}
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
	ws, err := e.receipts(r).Add(&e.env)
	if err != nil {
		return nil, err
	}
	if e.env.ReplyTo != "" {
		reply := e.env.Reply(e.env.From, r.s.work.office.Origin(), value, failure)
		reply.Trace = encodeContext(r)
		ws = append(ws, reply.Writes(r.Object, post.ReplyPlace)...)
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
				"error", textOf(res.Err), traceAttr(r.findContext()))
		}
		res = new(Result)
	}
	e.Call.respond(r, res)
}
