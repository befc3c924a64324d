package js

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// This file has the calls of stubs, and those among them that are not events. Such a call runs as a
// callback, in the scope that has sent its target. An event would deadlock if that scope is a
// critical section, and a request has none.

var errForeignStub = engine.Throw("Error", "Cannot perform I/O on behalf of a different request. "+
	"A stub works only in the request or Durable Object that has received it.")

// stubCallSize is about the memory of a callback on its way, without its arguments.
const stubCallSize = 1 << 10

// useStub calls a stub. Its arguments are a path, and a list of arguments unless it only reads.
func (s *step) useStub(a engine.Args) (any, error) {
	args, err := readSessionValue(a.Any(2))
	if err != nil {
		err = engine.Throw("RangeError", "cannot send the call of a stub: %v", err)
	}
	var st stub
	if n := a.Native(1); n != nil {
		st, _ = n.Value.(stub)
	}
	p := s.in.lockParty()
	defer p.mu.Unlock()
	var op operation
	switch {
	case err != nil:
	case st.receipt == nil || st.party != p:
		err = errForeignStub
	default:
		op, err = s.begin(a)
	}
	if err != nil {
		p.describeStubs(args, "").release(allStubs)
		return nil, err
	}
	sent := p.describeStubs(args, st.method)
	_, isEvent := st.route.(*objectLink)
	st.uses.Begin(st.index)
	if !isEvent {
		op.exempt(1)
	}
	done := func(raw []byte, err error) {
		if !isEvent {
			op.exempt(-1)
		}
		st.finishCall(op, sent, raw, err)
	}
	if err := st.route.call(s, st.receipt, st.index, args, done); err != nil {
		go done(nil, err)
	}
	return nil, nil
}

// exempt takes a callback out of the limit of operations, or puts it back. The budget bounds those.
// Otherwise a few broadcasts to the callers of a node that has died would stop their object.
func (op operation) exempt(n int) {
	in := op.sc.in
	in.mu.Lock()
	defer in.mu.Unlock()
	in.loop.Exempt(n)
}

// finishCall completes the operation of a call with its reply. sent has the stubs of its arguments.
func (st stub) finishCall(op operation, sent *sending, raw []byte, err error) {
	var v *payload
	how, content, _ := unwrap(raw, "")
	if err == nil && how == returnedPayload {
		v, err = decodePayload(content)
	}
	var tree []any
	var got *receipt
	p := st.party
	p.mu.Lock()
	if v != nil && !v.isPlain() {
		tree, got = p.receive(v, st.route, true)
	}
	if sent != nil && (sent.link != nil || err != nil) {
		sent.noteDelivery(err)
	}
	if st.uses.End(st.index) {
		st.release(st.index)
	}
	p.mu.Unlock()
	switch {
	case err != nil:
		op.failCall(err)
	case v == nil:
		op.complete(p.in.holdResult(string(callMethod), raw))
	case v.isPlain():
		op.complete(p.in.holdUntilStep(len(raw), func() (any, error) {
			tree, err := value.Decode(v.value)
			return []any{true, tree}, err
		}))
	default:
		result, err := p.in.holdUntilStep(len(raw),
			func() (any, error) { return []any{true, tree}, nil })
		op.complete(result, err)
		if err != nil {
			got.refuse()
		}
	}
}

// postCall is route.call for a callback. send gets the encoded arguments once they may leave, and
// must see that reply is called once, with the lock held.
func (r *receipt) postCall(s *step, args *payload, done func([]byte, error),
	send func(arg []byte, reply func([]byte, error))) error {
	arg, err := encodeContent(callPayload, args.list())
	if len(arg) > maxCall { // no poll could carry it, and it would block all later ones
		err = errCallSize
	}
	if err != nil {
		return engine.Throw("RangeError", "cannot send the call of a stub: %v", err)
	}
	// A call must leave as much room as its stubs' backlog has taken. Otherwise one dead or slow
	// subscriber would use up its object's share of the budget, and all other calls would fail.
	in, size := s.in, stubCallSize+len(arg)
	if !in.calls.TryTake(size + r.backlog) {
		return in.iso.rt.budget.Refuse(budget.Calls)
	}
	in.calls.Release(r.backlog)
	r.backlog += size
	reply := func(raw []byte, err error) {
		r.backlog -= size
		in.calls.Release(size)
		r.party.replies.add(func() { done(raw, err) })
	}
	r.party.sendInOrder(s, func(err error) {
		if err != nil {
			reply(nil, err)
		} else {
			send(arg, reply)
		}
	})
	return nil
}

// serial runs functions in order, without the lock of the sessions, which guards it.
type serial struct {
	*sessions
	queue   []func()
	running bool
}

func (q *serial) add(f func()) {
	q.queue = append(q.queue, f)
	if q.running {
		return
	}
	q.running = true
	go func() {
		for q.mu.Lock(); len(q.queue) > 0; q.mu.Lock() {
			due := q.queue
			q.queue = nil
			q.mu.Unlock()
			for _, f := range due {
				f()
			}
		}
		q.running = false
		q.mu.Unlock()
	}()
}

// servedCall is a callback that an instance has yet to answer.
type servedCall struct {
	target *sending
	index  int
	arg    []byte
	back   route // for the stubs in its arguments
	// offer prepares the stubs of the result for the caller.
	offer func(*sending, *payload)
	// screen and reply get the answer.
	screen  func([]byte) []byte
	reply   func([]byte, error)
	running bool
	// isAnswered is set only for loaded code, which could answer twice.
	isAnswered bool
}

// serve posts a call. s is nil if the secret is unknown.
func (s *sending) serve(c *servedCall) {
	if s == nil {
		c.reply(nil, errStubGone)
		return
	}
	p, number := s.party, s.party.in.newNumber()
	c.target, p.served[number] = s, c
	p.post(s.scope, nil, "stubCall", number)
}

// takeStubCall begins a call that serve has posted. It returns its sending, its index and its
// arguments.
func (s *step) takeStubCall(a engine.Args) (any, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	c := p.served[a.Int(0)]
	if c == nil || c.running {
		return nil, errStubGone
	}
	c.running = true
	p.noteCall()
	if s.in.object != nil {
		s.in.object.lastEvent = time.Now()
	}
	v, err := decodePayload(c.arg)
	c.arg = nil
	if err != nil {
		return nil, err
	}
	tree, _ := p.receiveArguments(v, c.back)
	return []any{c.target.number, c.index, tree}, nil
}

// answerStub ends a call with its result, or else with an exception.
func (s *step) answerStub(a engine.Args) (any, error) {
	var v *payload
	var raw []byte
	var err error
	if a.Bool(1) {
		v, err = readSessionValue(a.Any(2))
	} else if raw, err = value.Encode(a.Any(2)); len(raw) > maxCall {
		err = errCallSize
	}
	p, number := s.in.lockParty(), a.Int(0)
	defer p.mu.Unlock()
	c := p.served[number]
	if c == nil {
		return nil, errStubGone
	}
	var sent *sending
	if v == nil {
		raw = wrap(string(threw), raw)
	} else {
		sent = p.describeStubs(v, c.target.method)
		if err == nil {
			if sent != nil {
				c.offer(sent, v)
			}
			raw, err = v.encode(string(returnedPayload))
		}
	}
	if err != nil { // JavaScript answers with this exception
		sent.release(allStubs)
		return nil, engine.Throw("RangeError", "cannot send the result of a stub: %v", err)
	}
	p.sendInOrder(s, func(err error) {
		if err != nil {
			sent.release(allStubs)
			raw, err = nil, errStubLost
		}
		delete(p.served, number)
		c.reply(c.screen(raw), err)
		p.endCall()
	})
	return nil, nil
}

// localRoute leads to an instance of this process.
type localRoute struct{}

func (localRoute) open(r *receipt) {
	if s := r.party.sendings[r.secret]; s != nil {
		s.unclaimed.Stop()
		s.delivered = true
		s.keepFor(r.party.in)
		// An entrypoint may call or forward its caller's stubs after its method has returned.
		if u := r.party.in.findServiceUse(); u != nil && u.caller == s.party.in {
			r.keeps = true
			r.party.kept++
		}
	}
}

func (localRoute) release(r *receipt, index int) { r.party.sendings[r.secret].release(index) }

func (localRoute) close(r *receipt) {
	if r.keeps {
		r.party.kept--
		r.party.reviewKeep()
	}
}

func (localRoute) call(s *step, r *receipt, index int, args *payload,
	done func([]byte, error)) error {
	caller, target := s.in, r.party.sendings[r.secret]
	if target == nil {
		return errStubGone
	}
	if sent := r.party.sent[args.sending]; sent != nil {
		sent.keepFor(target.party.in)
	}
	return r.postCall(s, args, done, func(arg []byte, reply func([]byte, error)) {
		r.party.sendings[r.secret].serve(&servedCall{index: index, arg: arg, back: localRoute{},
			offer: func(sent *sending, _ *payload) { sent.keepFor(caller) }, reply: reply,
			screen: func(raw []byte) []byte {
				return caller.screenReply(target.party.in.iso.version.Program, raw)
			}})
	})
}

// callWithStubs runs a method of an entrypoint whose arguments have stubs. It returns once the
// callbacks that the method has not awaited are on their way, so they come before its result.
func (r *request) callWithStubs(ctx context.Context, method string, v *payload) (any, error) {
	p := r.in.lockParty()
	tree, got := p.receive(v, localRoute{}, false)
	p.mu.Unlock()
	defer got.refuse()
	result, err := r.call(ctx, "methodWithStubs", v.nameMethod(method), tree)
	sent := make(chan struct{})
	p.mu.Lock()
	p.sendInOrder(nil, func(error) { close(sent) })
	p.mu.Unlock()
	<-sent // a request has no output gate
	return result, err
}
