package js

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/js/engine"
)

// section is something that a step has asked for, and that no other event may come before.
type section struct {
	operation
	kind int
}

const (
	blocking    = iota // blockConcurrencyWhile
	transaction        // storage.transaction
	syncing            // storage.sync
)

// maxDepth is how deep sections nest. The host allows one more, for that of the constructor.
const maxDepth = 63

var sectionFuncs = map[string]stepFunc{
	"block":       sectionOf(blocking),
	"transaction": sectionOf(transaction),
	"sync":        sectionOf(syncing),
}

func sectionOf(kind int) stepFunc {
	return func(s *step, a engine.Args) (any, error) {
		if err := s.owns(a.Int(1)); err != nil {
			return nil, err
		}
		if s.sc.depth >= maxDepth {
			return nil, engine.Throw("Error", "blockConcurrencyWhile() calls are nested too "+
				"deeply.")
		}
		op, err := s.begin(a)
		if err == nil {
			s.sections = append(s.sections, section{op, kind})
		}
		return nil, err
	}
}

// section runs s, and settles its promise. The error says that the event cannot go on.
func (sc *scope) section(ctx context.Context, s section) error {
	state := sc.in.object.state
	// The caller's deadline must not end a section in the middle: that would reset the object. The
	// host limits its time.
	ctx = context.WithoutCancel(ctx)
	var broken error
	body := func(ctx context.Context) error {
		inner := sc.in.newScope(sc)
		inner.inTx = inner.inTx || s.kind == transaction
		c, w := sc.in.handler("section", s.number)
		c.trace = s.trace
		_, err := inner.await(ctx, c, w, nil)
		if t, ok := errors.AsType[*thrown](err); !ok {
			broken = err
		} else if s.kind == blocking {
			(&step{in: sc.in, sc: inner, ctx: ctx}).keepCleared()
			return sc.in.resetBy(ctx, t)
		}
		return err
	}
	var err error
	switch s.kind {
	case blocking:
		err = state.BlockConcurrency(ctx, body)
	case transaction:
		if broken = sc.submit(ctx); broken != nil { // nothing can be submitted within it
			return broken
		}
		err = sc.in.object.transact(ctx, !sc.inTx, body)
	case syncing:
		err = sc.sync(ctx)
	}
	if _, ok := errors.AsType[*thrown](err); ok { // JavaScript still has the exception
		err = nil
	}
	s.complete(nil, err)
	return broken
}
