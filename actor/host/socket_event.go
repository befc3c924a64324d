package host

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport/subscription"
)

// socketEvent is an event of a WebSocket. It comes as a call of a reserved method: see package
// subscription.
type socketEvent struct {
	*Call
	handler   string // the method of the class, for tail and Authorize
	number, n uint64 // the subscription and the socket
	stream    uint64 // see subscription.Message
	accepted  bool   // Accept has succeeded
	closed    bool   // the socket is closed
	last      bool   // the gateway has no other socket of the object
	dropped   bool   // the socket has outlived its object
	silent    bool   // the gateway is gone

	touch atomic.Bool // see subscription.Resumed; a reset reads it while the event runs
}

// socketHandlers maps each reserved method to the class's handler.
var socketHandlers = map[string]string{
	subscription.MethodOpen:    "Accept",
	subscription.MethodMessage: "Message",
	subscription.MethodClosed:  "Closed",
	subscription.MethodResumed: "Resumed",
	subscription.MethodCheck:   "Message", // only for Authorize: see checkSocket
}

// socketEvent returns the event for a call of a reserved socket method, or nil.
func (cl *class) socketEvent(c *Call) *socketEvent {
	if !strings.HasPrefix(c.Method, "socket.") || socketHandlers[c.Method] == "" {
		return nil
	}
	if accepts, _ := cl.Sockets(); !accepts {
		return nil
	}
	return &socketEvent{Call: c, handler: socketHandlers[c.Method]}
}

func isSocketCheck(c *Call) bool { return c.Method == subscription.MethodCheck }

// checkSocket answers subscription.MethodCheck, or returns the refusal that a message would get.
func (s *ownedShard) checkSocket(cl *class, c *Call) *actor.Error {
	message := &Call{Object: c.Object, Method: subscription.MethodMessage, Caller: c.Caller,
		Chain: c.Chain}
	e := cl.socketEvent(message)
	if e == nil {
		return s.h.noMethod(cl, c)
	}
	if err := s.h.authorizeCall(message, e); err != nil {
		return err
	}

	c.Respond(&Result{Epoch: uint64(s.lease.Epoch()), Token: uint64(s.lease.Token())})
	return nil
}

func (e *socketEvent) execute(r *run) ending {
	if end := r.admitCode(e.Repeated && r.s.probation.orphan != 0); end != notEnded {
		return end
	}
	switch e.Method {
	case subscription.MethodOpen:
		return e.open(r)
	case subscription.MethodMessage:
		return e.message(r)
	case subscription.MethodResumed:
		return e.resumed(r)
	}
	return e.close(r)
}

// read decodes the argument.
func read[T any](e *socketEvent, r *run, number, n func(*T) uint64) (*T, *actor.Error) {
	arg := new(T)
	bad := func(err error) *actor.Error {
		return refused(actor.CodeBadArgument, r.Object, "%s: its argument cannot be read: %v",
			e.Method, err)
	}
	if codec.Encoding(e.Encoding) != codec.EncodingMsgpack {
		return nil, bad(fmt.Errorf("only gateways call this method"))
	}
	if skim := r.s.h.opts.Skim; skim != nil {
		if err := skim(codec.EncodingMsgpack, reflect.TypeFor[T](), e.Arg); err != nil {
			return nil, bad(err)
		}
	}
	if err := actor.Unmarshal(e.Arg, arg); err != nil {
		return nil, bad(err)
	}
	e.number, e.n = number(arg), n(arg)
	return arg, nil
}

func readMessage(e *socketEvent, r *run) (*subscription.Message, *actor.Error) {
	return read(e, r, func(a *subscription.Message) uint64 { return a.Subscription },
		func(a *subscription.Message) uint64 { return a.Socket })
}

func (r *run) missing() *actor.Error {
	return &actor.Error{Code: actor.CodeNotOwner, Outcome: actor.DidNotRun,
		App: subscription.Missing, Remote: true,
		Object: r.Object, Message: "the gateway must subscribe first"}
}

func (e *socketEvent) handlerOf(r *run) actor.SocketHandler {
	return r.b.object.Value().(actor.SocketHandler)
}

// open lets the object accept or refuse a new socket.
func (e *socketEvent) open(r *run) ending {
	arg, bad := read(e, r, func(a *subscription.Open) uint64 { return a.Subscription },
		func(a *subscription.Open) uint64 { return a.Socket })
	if bad != nil {
		return r.fail(skipped, bad)
	}
	if !r.s.subscribed(r.Object, e.number) {
		return r.fail(skipped, r.missing())
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	r.s.awaitRoom(r, r) // for the action that tells the gateway of the socket
	switch r.s.openSocket(r.Object, e.number, e.n) {
	case subscription.OpenMissing:
		return r.fail(returned, r.missing())
	case subscription.OpenFull:
		return r.setResult(&subscription.Opened{Status: 503,
			Text: fmt.Sprintf("too many sockets: an object may have %d, with %d MiB of tags and "+
				"attachments", subscription.MaxSockets, subscription.MaxState>>20)})
	}
	s := &socketRef{b: r.b, number: e.number, n: e.n}
	done := false
	defer func() {
		if !done { // refused or panicked: other events must not see the socket
			r.s.closeSocket(r.Object, e.number, e.n)
		}
	}()
	caller := actor.Principal{Role: arg.Role, Name: arg.Name}
	if e.Caller != nil { // overrides the caller in the gateway's argument
		caller = *e.Caller
	}
	h := &event.Handshake{URL: arg.URL, Request: arg.Request}
	err := e.handlerOf(r).Accept(context.WithValue(r, event.HandshakeKey{}, h), hosting.NewSocket(s),
		&actor.SocketRequest{Path: arg.Path, Query: arg.Query, Header: arg.Header, Caller: caller})
	if err != nil {
		r.settle(err, false)
		status, text, ok := hosting.Refusal(err)
		if !ok {
			return r.fail(returned, hosting.Returned(err))
		}
		return r.setResult(&subscription.Opened{Status: status, Text: text, Response: h.Response})
	}
	done, e.accepted = true, true
	return r.setResult(&subscription.Opened{Header: h.Header, Response: h.Response, Touch: h.Touch,
		Wide: h.Wide, Changed: s.changed(0)})
}

func (e *socketEvent) message(r *run) ending {
	arg, bad := readMessage(e, r)
	if bad != nil {
		return r.fail(skipped, bad)
	}
	e.stream = arg.Stream
	if arg.Answered != 0 {
		r.s.withSockets(r.Object, func(o *sockets) { o.NoteAnswer(e.number, e.n, arg.Answered) })
	}
	m := actor.Message{Text: string(arg.Data)}
	if arg.IsBinary {
		m = (actor.Message{Binary: arg.Data})
		if arg.Data == nil {
			m.Binary = []byte{}
		}
	}
	return e.onSocket(r, func(s *actor.Socket) error { return e.handlerOf(r).Message(r, s, m) })
}

func (e *socketEvent) resumed(r *run) ending {
	arg, bad := read(e, r, func(a *subscription.Resumed) uint64 { return a.Subscription },
		func(a *subscription.Resumed) uint64 { return a.Socket })
	if bad != nil {
		return r.fail(skipped, bad)
	}
	e.touch.Store(arg.Touch)
	if _, resumes := r.class.Sockets(); !resumes {
		return r.setResult(new(subscription.Changed))
	}
	return e.onSocket(r, func(s *actor.Socket) error {
		return r.b.object.Value().(actor.SocketResumer).Resumed(r, s)
	})
}

// onSocket runs the handler of an event of an open socket.
func (e *socketEvent) onSocket(r *run, handle func(*actor.Socket) error) ending {
	if !r.s.knowsSocket(r.Object, e.number, e.n, e.stream) {
		return r.fail(skipped, r.missing())
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	s := &socketRef{b: r.b, number: e.number, n: e.n}
	before := s.state().Version
	// After Socket.Close, only Closed runs. Otherwise a guest who was turned away could write until
	// the close has reached the gateway. This comes after the constructor, which may close sockets.
	if c := s.changed(before); c.Dismissed && !e.isLate(r, s) {
		return r.setResult(&c)
	}
	if err := handle(hosting.NewSocket(s)); err != nil {
		r.settle(err, false)
		failure := hosting.Returned(err)
		// The gateway sends a refused message again. A refusal that names an object is that of a
		// call which the handler has made, so the handler has run.
		if _, ok := failure.Unwrap().(family.Refusal); ok && failure.Object.IsZero() {
			failure.Outcome = actor.DidNotRun
		}
		return r.fail(returned, failure)
	}
	c := s.changed(before)
	return r.setResult(&c)
}

// isLate reports whether e is a message that the object takes although it has closed the socket.
func (e *socketEvent) isLate(r *run, s *socketRef) bool {
	o, ok := r.b.object.Value().(seam.HalfOpen)
	return ok && e.Method == subscription.MethodMessage && o.ReadsAfterClose(s)
}

// close tells the object that a socket has ended. The owner need not know the socket: its gateway
// may be gone, and the shard may have moved since.
func (e *socketEvent) close(r *run) ending {
	arg, bad := read(e, r, func(a *subscription.Closed) uint64 { return a.Subscription },
		func(a *subscription.Closed) uint64 { return a.Socket })
	if bad != nil {
		return r.fail(skipped, bad)
	}
	if err := r.s.needSockets(r.Object); err != nil {
		return r.fail(skipped, notRun(instanceOf(r.a).Fail("reading the record of sockets", err)))
	}
	// An earlier owner has lost contact with the gateway, but this owner has not. The socket is
	// still open, so no close may be recorded.
	if arg.Silent && r.s.subscribed(r.Object, e.number) {
		return skipped
	}
	outlived, err := e.outlived(r, arg.Opening)
	if err != nil {
		return r.fail(skipped, notRun(err))
	}
	e.dropped = outlived
	if outlived {
		return skipped
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	if e.Idempotent != "" {
		if end, ok := r.recall(); ok {
			return end
		}
	}
	// The socket's state comes with the event, because Sockets must no longer return the socket.
	s := &socketRef{b: r.b, number: e.number, n: e.n, last: &subscription.State{Socket: e.n,
		Tags: arg.Tags, Attachment: arg.Attachment}, drains: arg.Drains}
	r.s.closeSocket(r.Object, e.number, e.n)
	e.closed, e.last, e.silent = true, arg.Last, arg.Silent
	if err := e.handlerOf(r).Closed(r, hosting.NewSocket(s),
		actor.CloseReason{Code: arg.Code, Text: arg.Text}); err != nil {
		r.settle(err, false)
		return r.fail(returned, hosting.Returned(err))
	}
	return returned
}

// setResult makes v the event's result.
func (r *run) setResult(v any) ending {
	b, err := actor.Marshal(v)
	if err != nil { // these types can always be encoded
		panic("host: cannot encode a reply to a gateway: " + err.Error())
	}
	r.res = Result{Encoding: uint8(codec.EncodingMsgpack), Value: b}
	return returned
}

// lastBatch updates the record of the gateways that hold the object's sockets. The record must be
// in the event's batch. Otherwise a socket could be open whose gateway the next owner does not wait
// for.
func (e *socketEvent) lastBatch(r *run, writes []shard.Write) []shard.Write {
	o := r.s.sockets[r.Object]
	if o == nil || !e.accepted && !e.unlists(o) && !o.Outdated(e.number) {
		return writes
	}
	record, changed := o.Stored(e.number, !e.unlists(o))
	if !changed {
		return writes
	}
	r.unconfirmed = false
	w := socketRecord(r.Object, record)
	writes = slices.Clone(writes)
	if i := findWrite(writes, w.Key); i >= 0 { // see giveUp
		writes[i] = w
		return writes
	}
	return append(writes, w)
}

// respond sends the result. If it is an error, the socket is not open: the gateway forgets it.
func (e *socketEvent) respond(r *run, res *Result) {
	if e.accepted && res.Err != nil {
		r.s.closeSocket(r.Object, e.number, e.n)
	}
	if e.dropped {
		r.s.dropUnused(r.Object)
	}
	e.Call.respond(r, res)
}

// unlists reports whether the record no longer needs the event's subscription. Closing the first
// socket of a silent gateway removes the subscription: from then on, the gateway must close the
// others.
func (e *socketEvent) unlists(o *sockets) bool {
	return e.closed && (e.silent || o.Idle(e.number, e.last))
}

func (e *socketEvent) submitted(r *run) {
	o := r.s.sockets[r.Object]
	switch {
	case o == nil:
	case e.unlists(o):
		o.Store(e.number, false)
	case e.accepted:
		o.Store(e.number, true)
		told, gone := o.Accepted(e.number, e.n)
		if told.State == nil {
			return
		}
		if gone {
			r.s.h.tellClosed(r.Object,
				[]subscription.Closed{subscription.Silent(e.number, told.State)})
		}
		box := r.box.Load()
		if box == nil {
			box = new(outbox)
			r.box.Store(box)
		}
		box.add(e.number, told)
	case o.Outdated(e.number):
		o.Store(e.number, true)
	}
}
