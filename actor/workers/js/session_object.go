package js

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// This file has an object's events that concern stubs. Their replies pass its output gate.

// ackTime is how long a reply waits until its caller has the callbacks before it.
const ackTime = 2 * time.Second

// serveWithStubs runs a method whose arguments have stubs. inlets are those of openArguments.
func (o *object) serveWithStubs(ctx context.Context, in *instance, method string,
	v *payload, inlets []*inlet) ([]byte, error) {
	p := in.lockParty()
	box := p.findMailbox(v.stubs)
	tree, got := p.receive(v, box, false)
	p.noteCall()
	p.mu.Unlock()
	result, err := o.eventOn(ctx, in, "methodWithStubs", v.nameMethod(method), tree)
	if err == nil {
		err = o.keepArguments(ctx, inlets, result)
	}
	reply, err := o.encodeOutcome(ctx, callMethod, method, result, err)
	return p.finishEvent(ctx, box, got, reply, err)
}

// serveStub runs the call of a stub. The content has the secret, the index and the arguments.
//
// It makes no instance, and does not wait for new code: the target exists only in the old one.
func (o *object) serveStub(ctx context.Context, method string, content any) ([]byte, error) {
	list, _ := content.([]any)
	a := engine.Args(list)
	v, err := parsePayload(a.Any(2))
	if err != nil {
		return nil, badCall("cannot read the arguments of a stub: %v", err)
	}
	all, in := &o.rt.sessions, o.alive()
	all.mu.Lock()
	target := all.sendings[a.Text(0)]
	if target == nil || target.party.in != in || target.method != method || target.link != nil {
		all.mu.Unlock()
		refusal := *errStubGone
		return nil, refusal.WithCause(family.Refusal{})
	}
	p := target.party
	box := p.findMailbox(v.stubs)
	tree, got := p.receiveArguments(v, box)
	p.noteCall()
	all.mu.Unlock()
	o.lastEvent = time.Now()
	var reply []byte
	result, err := o.eventOn(ctx, in, "stubEvent", target.number, a.Int(1), tree)
	if err != nil {
		reply, err = o.encodeOutcome(ctx, callMethod, method, nil, err)
	} else {
		v, unfit := readSessionValue(result)
		in.offerResult(v, method)
		if reply, err = v.encodeResult(method, unfit); err != nil {
			in.withdrawStubs(v)
		}
	}
	return p.finishEvent(ctx, box, got, reply, err)
}

// notePath lets tails show which member of a target the event uses.
func (s *step) notePath(a engine.Args) (any, error) {
	if o := s.in.object; o != nil {
		path := s.in.iso.version.redactor.Replace(a.Text(0))
		o.host.NoteMember(s.ctx, fmt.Sprintf("%.100s", path))
	}
	return nil, nil
}

// finishEvent holds a reply back until the caller has the callbacks that the event has not awaited.
// They travel another way, and the caller's request could otherwise end before them.
func (p *party) finishEvent(ctx context.Context, box *mailbox, got *receipt, reply []byte,
	failure error) ([]byte, error) {
	got.refuse()
	acked := make(chan struct{})
	p.mu.Lock()
	p.endCall()
	if box == nil || p.ended {
		close(acked)
	} else {
		p.sendInOrder(nil, func(error) { box.closeAfterCalls(acked) })
	}
	p.mu.Unlock()
	if closed(acked) {
		return reply, failure
	}
	err := p.in.object.state.Await(ctx, func(ctx context.Context) error {
		select {
		case <-acked:
		case <-time.After(ackTime):
		case <-ctx.Done():
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return reply, failure
}
