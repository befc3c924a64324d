package js

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web/handshake"
)

// This file opens WebSockets to objects. socket_upgrade.go has the side that accepts them.

// dialedBytes is about the memory that Go needs for an object's socket to an object. Most of it is
// the stacks of its reader and its writer.
const dialedBytes = 16 << 10

var errNoGateway = errors.New("cannot open a WebSocket to an object: the runtime has no gateway; " +
	"set Config.Dial")

// objectDial is a stub.fetch with Upgrade: websocket.
type objectDial struct {
	op       operation
	ctx      context.Context // only its values count
	dial     handshake.Dial
	to       actor.ID
	request  subscription.Open
	isFirst  chan struct{} // closed when the calls before it have left
	answered chan struct{} // closed when run has returned
}

// prepareDial reads the class, the key and the request, which follow the operation in a.
func (s *step) prepareDial(a engine.Args) (*objectDial, error) {
	d := &objectDial{ctx: context.WithoutCancel(s.findContext()), dial: s.in.iso.rt.cfg.Dial,
		to: actor.ID{Class: a.Text(1), Key: a.Text(2)}}
	if o := s.in.findCallingObject(); o != nil {
		d.ctx = transport.WithVia(d.ctx, o.id.String())
	} else if port := handshake.PortOf(s.ctx); port != nil { // the socket may go to the visitor
		d.dial = port.Open
	}
	if d.dial == nil {
		return nil, errNoGateway
	}
	request, err := encodeContent(callFetch, a.Any(3))
	if err != nil {
		return nil, err
	}
	d.request = subscription.Open{URL: a.List(3).Text(1), Request: request}
	return d, d.queue(s)
}

// maxUpgradeHold bounds the wait of later calls, because the object may need one to answer.
const maxUpgradeHold = time.Second

// queue gives the upgrade its place among the instance's calls to the object. It takes longer than
// they do, through a gateway, so a broadcast that follows it would miss the new socket.
func (d *objectDial) queue(s *step) error {
	d.isFirst, d.answered = make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(d.isFirst) })
	if err := s.sendCall(d.to, "fetch", nil, func([]byte, error) { begin() }); err != nil {
		return err
	}

	until := time.Now().Add(maxUpgradeHold)
	s.calls[len(s.calls)-1].hold = func() {
		begin()
		select {
		case <-d.answered:
		case <-time.After(time.Until(until)):
		}
	}
	return nil
}

// findCallingObject returns the instance's object, or the one whose use of a service it serves.
func (in *instance) findCallingObject() *object {
	for u := in.findServiceUse(); u != nil; u = in.findServiceUse() {
		in = u.caller
	}
	return in.object
}

// run returns the result of the fetch. It calls connect first if the object has accepted.
func (d *objectDial) run(connect func(handshake.End)) (_ any, err error) {
	<-d.isFirst
	defer close(d.answered)

	in, to := d.op.sc.in, d.to
	if in.iso.version.isOldID(to) {
		ctx, cancel := context.WithTimeout(d.ctx, callTime)
		defer cancel()
		if to, err = in.resolveOldID(ctx, in.findStore(to)); err != nil {
			return nil, err
		}
	}
	if err := in.awaitLease(); err != nil {
		return nil, err
	}
	end, opened, err := d.dial(d.ctx, to, d.request)
	if err != nil {
		return nil, err
	}
	if end != nil {
		connect(end)
	}
	if opened.Response == nil { // the host's own refusal
		return []any{true, answer{status: opened.Status, body: opened.Text}.list()}, nil
	}
	f := &stubFetch{op: d.op, ctx: d.ctx, to: in.findStore(to)}
	return f.receive(in.screenObjectReply(to, opened.Response))
}

// openSocket is the upgrade of the stateless Worker. It settles its operation with the link 0 if
// the object has not accepted.
//
// Only in a visitor's request does the socket count as a promise of waitUntil. A trigger that left
// it open would otherwise keep its batch for 15 minutes, and delay a stop.
func (s *step) openSocket(a engine.Args) (any, error) {
	d, err := s.prepareDial(a)
	if err == nil {
		d.op, err = s.begin(a)
	}
	if err != nil {
		return nil, err
	}
	in, l := s.in, newRemoteLink(s.in)
	number, lingers := in.addLink(l), in.request.trigger == nil && handshake.PortOf(s.ctx) != nil
	go func() {
		result, err := d.run(func(end handshake.End) { l.connect(in, end) })
		if l.end == nil {
			number = 0
		}
		d.op.complete([]any{result, number, lingers}, err)
	}()
	return nil, nil
}

// dialObject is the upgrade of an object, which gets a client socket with the number a[4].
//
// The request leaves only when the object's earlier writes are durable and its lease is valid.
// Otherwise the other object could act on a write that is lost, or accept an owner that is gone.
func (s *step) dialObject(a engine.Args) (any, error) {
	if a.Text(1) == facetClass {
		return s.dialFacet(a)
	}
	d, err := s.prepareDial(a)
	if err != nil {
		return nil, err
	}
	l, account := s.in.newInlet(a.Int(4)), s.in.iso.rt.budget.Account(budget.Sockets)
	if err = account.Take(dialedBytes + len(d.request.Request)); err == nil {
		d.op, err = s.begin(a)
	}
	l.onClose(account.Close)
	if err != nil {
		l.close()
		return nil, err
	}
	s.leave(func(err error) {
		var result any
		if err == nil {
			result, err = d.run(func(end handshake.End) { l.openSocket(newEndConn(l, end), nil) })
		}
		if err != nil || l.socket == nil {
			l.close()
		}
		d.op.complete(result, err)
	})
	return nil, nil
}
