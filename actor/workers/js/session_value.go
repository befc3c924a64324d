package js

import (
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/session"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

// This file has the stubs of a value on their way, and at its receiver.

// stubList is the part of a payload that names its stubs. The value names each by its index, so
// that no encoded value can name a target. A value that has only addresses has an empty list.
// Nodes exchange it: add fields, and change none.
type stubList struct {
	secret  string // of the sending
	count   int
	method  string // see sending.method
	mailbox string // in a value for an object: where its sender polls
}

func (l *stubList) list() []any { return []any{l.secret, float64(l.count), l.method, l.mailbox} }

// parseStubs returns nil for a payload without stubs.
func parseStubs(a engine.Args) (*stubList, error) {
	if a == nil {
		return nil, nil
	}
	l := &stubList{a.Text(0), a.Int(1), a.Text(2), a.Text(3)}
	if l.count < 0 || l.count > maxExports {
		return nil, errPayload
	}
	return l, nil
}

// describeStubs fills in the stubs of a payload that JavaScript has packed, and returns their
// sending, if they have one.
func (p *party) describeStubs(v *payload, method string) *sending {
	if v.stubs == nil {
		return nil
	}
	s := p.sent[v.sending]
	if s != nil {
		s.method, v.stubs = method, &stubList{secret: s.secret, count: s.count, method: method}
	}
	return s
}

// readSessionValue returns the arguments or the result of a stub's call as a payload. Its streams
// are targets themselves, so the rest of a body is the index of a stub.
func readSessionValue(tree any) (*payload, error) {
	if isPayload(tree) {
		return readPayload(tree)
	}
	b, err := value.Encode(tree)
	if len(b) > maxCall {
		err = errCallSize
	}
	return &payload{value: b}, err
}

func decodePayload(encoded []byte) (*payload, error) {
	content, err := decodeContent(callPayload, encoded)
	if err != nil {
		return nil, err
	}
	return parsePayload(content)
}

// route is the way from the stubs of a value to their targets. Its methods need the lock.
type route interface {
	// call sends a call after the step. done gets its reply, on a goroutine of its own.
	call(s *step, r *receipt, index int, args *payload, done func([]byte, error)) error
	release(r *receipt, index int)
	// open notes a new receipt, and close its last release.
	open(r *receipt)
	close(r *receipt)
}

// receipt is the stubs of one value, as their holder knows them.
type receipt struct {
	stubList
	party   *party
	number  int
	route   route
	uses    session.Uses
	adopted bool // JavaScript has them
	taken   int  // how many of them loaded code has adopted
	keeps   bool // it counts in party.kept
	isOwn   bool // it counts in party.own
	backlog int  // bytes of its unanswered callbacks
}

// receive makes the stubs of a payload usable, and returns the payload's tree. The receipt is nil
// if the payload has no stubs.
func (p *party) receive(v *payload, via route, inSession bool) (tree []any, r *receipt) {
	number, count := 0, 0
	if v.stubs != nil && v.stubs.count > 0 {
		r = &receipt{stubList: *v.stubs, party: p, number: p.in.newNumber(), route: via,
			uses: session.NewUses(v.stubs.count)}
		number, count, p.imports[r.number] = r.number, r.count, r
		via.open(r)
		p.listen()
		if p.ended {
			r.disposeAll()
		}
	}
	return append(v.makeTree(), []any{number, count, inSession}), r
}

// isPlain reports whether a payload is only a value. It then crosses as that of a method
// does, which saves most of the work of a small call.
func (v *payload) isPlain() bool { return v.stubs == nil && len(v.bodies) == 0 }

// receiveArguments is receive for the arguments of a stub's call.
func (p *party) receiveArguments(v *payload, via route) (tree any, r *receipt) {
	if v.isPlain() {
		return v.value, nil
	}
	return p.receive(v, via, true)
}

func (r *receipt) release(index int) {
	r.route.release(r, index)
	if r.uses.IsReleased() {
		r.drop()
		r.route.close(r)
	}
}

// drop forgets stubs that are released or broken.
func (r *receipt) drop() {
	if !r.adopted && !r.uses.IsReleased() {
		return
	}

	if r.isOwn {
		r.isOwn = false
		r.party.own--
	}
	delete(r.party.imports, r.number)
	r.party.listen()
}

// disposeAll does nothing for nil.
func (r *receipt) disposeAll() {
	for i := 0; r != nil && i < r.uses.Len(); i++ {
		if r.uses.Dispose(i) {
			r.release(i)
		}
	}
}

// stub is the value of the engine.Native with which JavaScript holds one stub.
type stub struct {
	*receipt
	index int
}

// stubSize is more than the memory of a stub in Go. It makes V8 collect the stubs that nobody has
// disposed before their targets reach maxExports.
const stubSize = 4 << 10

func (s *step) adoptStub(a engine.Args) (any, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	r, index := p.imports[a.Int(0)], a.Int(1)
	if r == nil || index < 0 || index >= r.count {
		return nil, errStubGone
	}
	r.adopted = index == r.count-1
	return &engine.Native{Value: stub{r, index}, Size: stubSize, Free: func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if r.uses.Dispose(index) {
			r.release(index)
		}
	}}, nil
}

// disposeStub works in any step, and has no effect but the release.
func disposeStub(a engine.Args) (any, error) {
	a.Native(0).Close()
	return nil, nil
}

// receiveOwn gives an instance the stubs of its own sending, for new RpcStub.
func (s *step) receiveOwn(a engine.Args) (any, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	v := &payload{stubs: new(stubList), sending: a.Int(0)}
	sent := p.describeStubs(v, "call")
	tree, got := p.receive(v, localRoute{}, true)

	if got != nil && !p.ended {
		sent.isOwn, got.isOwn = true, true
		p.own += 2
		p.listen()
	}
	return tree[len(tree)-1], nil
}

// offerArguments lets the callee of a call reach the stubs in its arguments. It returns what must
// get the call's reply in place of done.
func (s *step) offerArguments(v *payload, to actor.ID, method string,
	done func([]byte, error)) func([]byte, error) {
	p := s.in.lockParty()
	defer p.mu.Unlock()
	sent := p.describeStubs(v, method)
	if sent == nil {
		return done
	} else if to.Class != "" {
		p.findLink(to).attach(sent, v)
	}
	return func(raw []byte, err error) {
		p.mu.Lock()
		sent.noteDelivery(err)
		p.mu.Unlock()
		done(raw, err)
	}
}

// noteDelivery follows the call that has carried a sending, with its error. s may be nil.
func (s *sending) noteDelivery(err error) {
	if s == nil {
		return
	}
	e, ok := errors.AsType[*actor.Error](err)
	if s.link == nil && !s.delivered || err != nil && (!ok || e.Outcome == actor.DidNotRun) {
		s.release(allStubs)
	}
	s.delivered = true
}

// offerResult lets the caller of a method reach the stubs in its result. Call it within the event.
func (in *instance) offerResult(v *payload, method string) {
	if v.stubs == nil {
		return
	}
	p := in.lockParty()
	defer p.mu.Unlock()
	if sent := p.describeStubs(v, method); sent != nil {
		p.noteCall()
		p.endCall()
		if u := in.findServiceUse(); u != nil {
			sent.keepFor(u.caller)
		}
	}
}

// keepFor lets a sending keep its entrypoint alive, if the holder is that entrypoint's caller. So
// two requests never keep each other.
func (s *sending) keepFor(holder *instance) {
	if u := s.party.in.findServiceUse(); u != nil && u.caller == holder && !s.keeps &&
		s.party.sent[s.number] == s {
		s.keeps = true
		s.party.kept++
	}
}

// withdrawStubs disposes the targets of a payload that cannot leave. v may be nil.
func (in *instance) withdrawStubs(v *payload) {
	if v != nil && v.sending != 0 {
		p := in.lockParty()
		defer p.mu.Unlock()
		p.sent[v.sending].release(allStubs)
	}
}

// receiveResult returns the tree of a method's result. from is nil for an entrypoint.
func (in *instance) receiveResult(v *payload, from actor.Ref) ([]any, *receipt) {
	if v.stubs == nil {
		return v.makeTree(), nil
	}
	p := in.lockParty()
	defer p.mu.Unlock()
	if from == nil || v.stubs.count == 0 {
		return p.receive(v, localRoute{}, false)
	}
	return p.receive(v, p.findLink(from.ID()), false)
}

// refuse releases stubs that JavaScript has not got, and never will. r may be nil.
func (r *receipt) refuse() {
	if r != nil {
		r.party.mu.Lock()
		defer r.party.mu.Unlock()
		if !r.adopted {
			r.disposeAll()
		}
	}
}
