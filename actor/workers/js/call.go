package js

import (
	"context"
	"errors"
	"go/token"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/transport"
)

// callTime is how long a call of a stub may take.
const callTime = 15 * time.Minute

// plainCall stands for the kind of a call to a Go class, whose content is its one argument.
const plainCall = "p"

var errCallSize = errors.New("it has more than 30 MiB")

// callFuncs cannot be a variable: a service loads an isolate, which lists these functions.
func callFuncs() map[string]stepFunc {
	return map[string]stepFunc{
		"call":           rejectIfUnanswered((*step).call),
		"callStore":      rejectIfUnanswered((*step).callStore),
		"callStoreAtEnd": (*step).callStoreAtEnd,
		"dropClaim":      (*step).dropClaim,
		"namesCall": func(_ *step, a engine.Args) (any, error) {
			return namesCall(a.Text(0)), nil
		},
	}
}

// namesCall reports whether a call can have the name of a method.
func namesCall(name string) bool {
	return len(name) <= 100 && name != "Alarm" && !isQuiet(name) &&
		(token.IsIdentifier(name) || token.IsKeyword(name))
}

// methodCall is the caller's side of RPC, with an object or an entrypoint.
type methodCall struct {
	stubFetch // pulls the streams of an object's result
	kind      string
	gathering *gathering // nil unless the arguments have streams
}

func (s *step) call(a engine.Args) (_ any, err error) {
	to, stub, method := actor.ID{Class: a.Text(1), Key: a.Text(2)}, a.Int(3), a.Text(4)
	m := &methodCall{kind: a.Text(5)}
	var arg []byte
	var p *payload
	done := m.finish
	if isPayload(a.Any(6)) {
		p, err = readPayload(a.Any(6))
		p.named = m.kind == string(callNamed)
		if p.stubs != nil {
			done = s.offerArguments(p, to, method, done)
		}
		arg, m.gathering, err = s.in.takeArguments(p, err)
	} else if len(a) > 6 {
		if arg, err = encodeArgument(m.kind, a.Any(6)); err != nil {
			err = engine.Throw("RangeError", "cannot send the call of %s: %v", method, err)
		}
	}
	if err == nil {
		m.op, err = s.begin(a)
	}
	if err != nil {
		m.gathering.close()
		s.in.withdrawStubs(p)
		return nil, err
	}
	if to.Class == "" { // the key names a service binding
		err = s.callService(to.Key, method, arg, m.gathering, done)
	} else if err = s.sendCall(to, method, arg, done); err == nil {
		c := s.calls[len(s.calls)-1]
		c.fetch, c.gathering = &m.stubFetch, m.gathering
		c.joinSeries(stub)
	}
	if err != nil {
		done(nil, err)
	}
	return nil, nil
}

func (m *methodCall) finish(raw []byte, err error) {
	m.gathering.close()
	switch how, content, _ := unwrap(raw, ""); {
	case err != nil:
		m.op.failCall(err)
	case how == returnedPayload && m.kind != plainCall:
		m.op.complete(m.receivePayload(content))
	default:
		m.op.complete(m.op.sc.in.holdResult(m.kind, raw))
	}
}

// outCall is a call of a stub, from its step until its reply.
type outCall struct {
	in     *instance
	id     actor.ID
	ref    *sharedRef
	series *stubSeries // nil in a call to a store
	method string
	trace  traceLabel
	done   func(raw []byte, err error)
	fetch  *stubFetch // makes the further calls for its bodies; may be nil
	// startStore replaces Ref.Start in a call to a store.
	startStore func(ctx context.Context, to actor.Ref, method string, arg any) *actor.Pending
	turn       *budget.Turn // only in a call to a store

	hold func() // if set, the call never leaves, and only keeps later ones waiting for this

	gathering *gathering // set in place of arg while the streams of the arguments are read

	arg      []byte         // nil once the call has left
	size     int            // of arg
	large    *largeArgument // nil if arg is small, or the call is admitted
	burst    *burst         // nil if the step has made few calls
	inBurst  bool           // it counts there
	admitted bool           // it counts as in flight
}

// sendCall makes a call after the step. arg is encoded, or nil. Unless the budget refuses the call,
// done gets its reply, on a goroutine of its own.
func (s *step) sendCall(to actor.ID, method string, arg []byte, done func([]byte, error)) error {
	c := &outCall{in: s.in, id: to, ref: s.in.ref(to), method: method, done: done, arg: arg,
		size: len(arg), trace: s.findLabel()}
	if !c.charge() {
		s.in.unref(to, c.ref)
		return s.in.iso.rt.budget.Refuse(budget.Calls)
	}
	s.calls = append(s.calls, c)
	return nil
}

func (c *outCall) start(ctx context.Context) {
	// The call goes on after its event.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.trace.applyTo(ctx)), callTime)
	if c.series != nil {
		ctx = transport.WithSeries(ctx, &c.series.Series)
	}
	var pending *actor.Pending
	if c.in.object != nil {
		pending = c.ref.Start(ctx, c.method, seam.Sender(c))
	} else {
		pending = c.Send(ctx, c.ref.Ref)
	}
	c.in.beginDelivery()
	go func() {
		defer c.in.endDelivery()
		defer cancel()
		if c.in.hasLease() {
			defer c.in.cancelWithOwner(cancel)()
		}
		if c.startStore == nil {
			defer c.in.watchCall()()
		}
		var raw codec.SharedRaw
		// Not the event's context: that would give up its turn. Nor the instance's: a call that
		// was made must arrive, also if its request has ended.
		err := pending.Wait(context.Background(), &raw)
		c.finish(len(raw))
		c.done(c.in.screenObjectReply(c.id, raw), c.endInSeries(err))
	}()
}

// callList has calls that were made, and have not started.
type callList []*outCall

func (l *callList) start(ctx context.Context) {
	b := newBurst(len(*l))
	for len(*l) > 0 {
		c := (*l)[0]
		c.burst = b
		c.start(ctx)
		*l = (*l)[1:]
	}
	*l = nil
}

// drop ends the calls of a step or transaction that has failed. Their charges would stay forever.
func (l *callList) drop() {
	for _, c := range *l {
		c.finish(0)
		go c.done(nil, c.endInSeries(errNeverLeft))
	}
	*l = nil
}

func encodeArgument(kind string, content any) (b []byte, err error) {
	if kind == plainCall {
		b, err = value.Encode(content)
	} else {
		b, err = wrapContent(mark+kind, kind[0], content)
	}
	if len(b) > maxCall {
		return nil, errCallSize
	}
	return b, err
}

func decodeResult(kind string, raw []byte) (any, error) {
	var content any
	var err error
	switch how, b, ok := unwrap(raw, ""); {
	case kind == plainCall && len(raw) == 0:
	case kind == plainCall:
		content, err = value.Decode(raw)
	case ok && how == threw:
		content, err = value.Decode(b)
		return []any{false, content}, err
	case ok && how == returned:
		content, err = decodeContent(kind[0], b)
	default:
		err = errResult
	}
	return []any{true, content}, err
}
