package js

import (
	"context"
	"errors"
	"go/token"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/value"
)

// callTime is how long a call of a stub may take.
const callTime = 15 * time.Minute

// plainCall stands for the kind of a call to a Go class, whose content is its one argument.
const plainCall = "p"

var errCallSize = errors.New("it has more than 30 MiB")

var callFuncs = map[string]stepFunc{
	"call": (*step).call,
	// namesCall reports whether a call can have the name of a method.
	"namesCall": func(_ *step, a engine.Args) (any, error) {
		name := a.Text(0)
		return len(name) <= 100 && name != "Alarm" && !isQuiet(name) &&
			(token.IsIdentifier(name) || token.IsKeyword(name)), nil
	},
}

func (s *step) call(a engine.Args) (any, error) {
	to, method, kind := actor.ID{Class: a.Text(1), Key: a.Text(2)}, a.Text(3), a.Text(4)
	if s.sc.inTx {
		return nil, errInTransaction
	}
	var arg any
	if len(a) > 5 {
		b, err := encodeArgument(kind, a.Any(5))
		if err != nil {
			return nil, engine.Throw("RangeError", "cannot send the call of %s: %v", method, err)
		}
		arg = actor.Raw(b)
	}
	op, err := s.begin(a)
	if err != nil {
		return nil, err
	}
	in := s.in
	s.calls = append(s.calls, func(ctx context.Context) {
		// The call goes on after its event, as long as the instance lives.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTime)
		ref := in.ref(to)
		pending := ref.Start(ctx, method, arg)
		go func() {
			defer cancel()
			var raw actor.Raw
			// Not the event's context: that would give up its turn. Nor the instance's: a call that
			// was made must arrive, also if its request has ended.
			err := pending.Wait(context.Background(), &raw)
			in.unref(to, ref)
			if err != nil {
				op.complete(nil, err)
				return
			}
			op.complete(decodeResult(kind, raw))
		}()
	})
	return nil, nil
}

func encodeArgument(kind string, content any) (b []byte, err error) {
	if kind == plainCall {
		b, err = value.Encode(content)
	} else if b, err = encodeContent(kind[0], content); err == nil {
		b = wrap(mark+kind, b)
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

func (s *step) startCalls() {
	for _, start := range s.calls {
		start(s.ctx)
	}
}

// sharedRef is the one Ref with which an instance calls an object while it has calls under way. So
// its calls keep their order.
type sharedRef struct {
	actor.Ref
	calls int
}

func (in *instance) ref(to actor.ID) *sharedRef {
	in.mu.Lock()
	defer in.mu.Unlock()
	ref := in.refs[to]
	if ref == nil {
		if in.refs == nil {
			in.refs = map[actor.ID]*sharedRef{}
		}
		if in.object != nil {
			ref = &sharedRef{Ref: in.object.state.Object(to.Class, to.Key)}
		} else {
			ref = &sharedRef{Ref: in.iso.rt.cfg.Objects(to)}
		}
		in.refs[to] = ref
	}
	ref.calls++
	return ref
}

func (in *instance) unref(to actor.ID, ref *sharedRef) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if ref.calls--; ref.calls == 0 {
		delete(in.refs, to)
	}
}
