package js

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// This file is the method's side of the bodies in its arguments. A large one is an inlet even if it
// has travelled in the call, so that each read ends a step. Otherwise a method that stores a stream
// piece by piece would put all of it into one batch.

// parseArguments returns the payload in the content of a call. The rest of a body is nil, or the
// secret of a stream that flows.
func parseArguments(kind byte, method string, content any) (*payload, error) {
	p, err := parsePayload(content)
	flowing := 0
	if err != nil || slices.ContainsFunc(p.bodies, func(b answer) bool {
		if secret, _ := b.rest.(string); secret != "" && kind == callWithStreams {
			flowing++
			return flowing > maxFlowing
		}
		return b.rest != nil
	}) {
		return nil, badCall("cannot read the arguments of %s: %v", method, errPayload)
	}
	return p, nil
}

// servePayload runs a method whose arguments have bodies or stubs.
func (o *object) servePayload(ctx context.Context, kind byte, method string, content any) ([]byte,
	error) {
	p, err := parseArguments(kind, method, content)
	if err != nil {
		return nil, err
	}
	in, err := o.enter(ctx)
	if err != nil {
		return nil, err
	}

	inlets := in.openArguments(p, func(secret string, length int64) *inlet {
		return in.openArrival(secret, length, errArgumentLost)
	})
	defer limitArguments(inlets)
	if p.stubs != nil {
		return o.serveWithStubs(ctx, in, method, p, inlets)
	}

	result, err := o.eventOn(ctx, in, "method", p.nameMethod(method), p.makeTree())
	if err == nil {
		err = o.keepArguments(ctx, inlets, result)
	}
	return o.encodeOutcome(ctx, callMethod, method, result, err)
}

// servePayload is object.servePayload for an entrypoint. It returns the content of the result.
func (r *request) servePayload(ctx context.Context, kind byte, method string, content any,
	flowing []*argumentStream) (any, error) {
	p, err := parseArguments(kind, method, content)
	if err != nil {
		return nil, err
	}

	sources := map[*inlet]*argumentStream{}
	inlets := r.in.openArguments(p, func(secret string, _ int64) *inlet {
		s := flowing[slices.IndexFunc(flowing,
			func(s *argumentStream) bool { return s.secret == secret })]
		l := r.in.openFlowing(s)
		sources[l] = s
		return l
	})
	defer limitArguments(inlets)

	var result any
	if p.stubs != nil {
		result, err = r.callWithStubs(ctx, method, p)
	} else {
		result, err = r.call(ctx, "method", p.nameMethod(method), p.makeTree())
	}
	if err == nil {
		err = r.keepArguments(ctx, inlets, result)
	}
	if err != nil {
		return nil, err
	}

	for l, s := range sources {
		if s.kept = l.kept.Load(); s.kept {
			s.keepAlive(r.in)
		}
	}
	return result, nil
}

// openArguments replaces the large and the flowing bodies of p with inlets. Give those to
// limitArguments when the method has returned.
func (in *instance) openArguments(p *payload,
	openFlowing func(secret string, length int64) *inlet) (inlets []*inlet) {
	for i, b := range p.bodies {
		var l *inlet
		if secret, ok := b.rest.(string); ok {
			l = openFlowing(secret, b.length)
		} else if data, _ := b.body.([]byte); len(data) > heldBody {
			l = in.newInlet(in.newNumber())
			l.returned = make(chan struct{})
			l.openBytes(data) // the charge of the call covers it
		} else {
			continue
		}
		p.bodies[i], inlets = b.withInlet(l), append(inlets, l)
	}
	return inlets
}

// limitArguments bounds the memory of the bodies that a method has left open.
func limitArguments(inlets []*inlet) {
	for _, l := range inlets {
		if l.life.Err() != nil {
			continue
		}
		account := l.in.iso.rt.budget.Account(budget.Bodies)
		account.Add(len(l.whole))
		l.onClose(account.Close)
		l.closeUnlessUsed()
		if l.returned != nil {
			close(l.returned)
			if !l.reading.Load() && !l.passed.Load() {
				l.unread.Reset(unreadTime)
			}
		}
	}
}

// awaitLeftover returns a complete body that its method has neither finished nor passed on, or else
// nil. That body moves into the isolate. So an object can read it in any later event, and one that
// ignores it does not fill the budget.
func (l *inlet) awaitLeftover() any {
	select {
	case <-l.returned:
	case <-l.life.Done():
	}
	if l.life.Err() != nil || l.reading.Load() || l.passed.Load() {
		return nil
	}
	return l.whole
}
