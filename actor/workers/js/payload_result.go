package js

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor"
)

// Each body in the result of a method travels as the body of a response does. The complete ones
// share the reply. Any other gets a pipe, and is an inlet for the caller.

func refuseResult(method string, why error) error {
	return actor.Fail("RangeError", "cannot send the result of %s: %v", method, why)
}

// openPipes returns the pipes of a result by the indexes of their bodies, and the room that is left
// in the reply. The caller must close them even after an error.
func (in *instance) openPipes(ctx context.Context, p *payload) (pipes map[int]*pipe, room int,
	err error) {
	pipes, room = map[int]*pipe{}, replyBytes-len(p.value)
	for i, b := range p.bodies {
		if b.rest == nil && sizeOf(b.body) <= room {
			room -= sizeOf(b.body)
		} else if opened, gone := in.openPipe(ctx, &p.bodies[i]); gone != nil {
			err = gone
		} else {
			pipes[i] = opened
		}
	}
	return pipes, room, err
}

// replyPayload returns the reply for the tree of a payload that a method has just returned.
func (o *object) replyPayload(ctx context.Context, method string, tree any) (_ []byte, err error) {
	p, unfit := readPayload(tree)
	in := o.alive()
	if in == nil || in.number != p.owner {
		return nil, errStreamLost
	}
	in.offerResult(p, method)
	pipes, room, err := in.openPipes(ctx, p)
	defer func() {
		if err != nil {
			in.withdrawStubs(p)
		}
		for _, pipe := range pipes {
			if err != nil {
				pipe.giveUp()
			}
		}
	}()
	for i := 0; i < len(p.bodies) && err == nil && room >= pieceBytes; i++ {
		if pipes[i] != nil {
			err = pipes[i].takeFirstPiece(ctx, &p.bodies[i])
			room -= sizeOf(p.bodies[i].body)
		}
	}
	if err != nil {
		return nil, err
	}
	return p.encodeResult(method, unfit)
}

// encodeResult returns the reply. unfit is the error of readPayload.
func (p *payload) encodeResult(method string, unfit error) (reply []byte, err error) {
	if err = unfit; err == nil {
		reply, err = p.encode(string(returnedPayload))
	}
	if err != nil {
		return nil, refuseResult(method, err)
	}
	return reply, nil
}

// replyPayload is object.replyPayload for an entrypoint. Its caller is in this process, so the
// reply names the caller's inlets. Each keeps the request alive while it is open.
func (u *serviceUse) replyPayload(r *request, tree any) ([]byte, error) {
	p, unfit := readPayload(tree)
	r.in.offerResult(p, r.from.Method)
	pipes, _, err := r.in.openPipes(r.ctx, p)
	var inlets []*inlet
	for i, pipe := range pipes {
		if len(pipes) == 1 {
			r.pipe = pipe // so the request notices if it hangs
		}
		if pipe.account.Take(streamBytes) != nil {
			err = errResultDropped
		}
		l := u.caller.newInlet(u.caller.newNumber())
		l.open(u.passStream(l, &Stream{r: r, pipe: pipe, release: r.hold()}), p.bodies[i].length)
		p.bodies[i].rest, inlets = float64(l.number), append(inlets, l)
	}
	reply, unfit := p.encodeResult(r.from.Method, unfit)
	if err = cmp.Or(err, unfit); err != nil {
		closeInlets(inlets)
		r.in.withdrawStubs(p)
	}
	return reply, err
}

func closeInlets(all []*inlet) {
	for _, l := range all {
		l.close()
	}
}

// receivePayload returns the value that completes a call whose reply has a payload.
func (m *methodCall) receivePayload(encoded []byte) (any, error) {
	p, err := decodePayload(encoded)
	if err != nil {
		return nil, err
	}
	var inlets []*inlet
	size := len(p.value)
	for i, b := range p.bodies {
		l, refusal := m.openResultBody(b)
		err = cmp.Or(err, refusal)
		if l != nil {
			p.bodies[i], inlets = b.withInlet(l), append(inlets, l)
		}
		size += sizeOf(p.bodies[i].body)
	}
	var result any
	tree, stubs := m.op.sc.in.receiveResult(p, m.to)
	if err == nil {
		result, err = m.op.sc.in.holdUntilStep(size,
			func() (any, error) { return []any{true, tree}, nil })
	}
	if err != nil {
		closeInlets(inlets)
		stubs.refuse()
	}
	return result, err
}

// openResultBody returns the inlet of a body, or nil if the body moves into the isolate.
func (m *methodCall) openResultBody(b answer) (*inlet, error) {
	in, fromService := m.op.sc.in, m.to == nil
	switch rest := b.rest.(type) {
	case nil:
		if sizeOf(b.body) <= heldBody || in.object != nil { // see stubFetch.receive
			return nil, nil
		}
		return m.openBody(b, "")
	case []any:
		if !fromService {
			return m.openBody(b, "")
		}
	case float64:
		if l := in.iso.inlet(int(rest)); fromService && l != nil {
			return l, nil
		}
	}
	return nil, errResult
}
