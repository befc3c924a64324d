package js

import (
	"cmp"
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// section is something that a step has asked for, and that begins before any other event runs.
type section struct {
	operation
	kind int
	find findBookmark // nil unless kind is bookmarking
}

const (
	blocking    = iota // blockConcurrencyWhile
	transaction        // storage.transaction
	syncing            // storage.sync
	bookmarking        // see bookmarkFuncs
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
			s.sections = append(s.sections, section{operation: op, kind: kind})
		}
		return nil, err
	}
}

// runSections runs a step's sections in order, each followed by the code that awaits it, and then
// the sections that this code asks for.
//
// This is Cloudflare's input gate: no timer, reply or event comes between a section and its
// continuation. Otherwise code that reads, awaits a transaction and writes would lose updates, and
// a first call could overtake the `then` in its constructor. Only sync opens the gate, as it does
// in workerd.
func (sc *scope) runSections(ctx context.Context, queue []section) error {
	// The caller's deadline must not end a section in the middle: that would reset the object. The
	// host limits its time.
	ctx = context.WithoutCancel(ctx)
	for asked := len(queue); len(queue) > 0; queue, asked = queue[1:], asked-1 {
		if asked <= 0 && sc.result != nil && sc.result.settled() {
			return sc.leaveSections(ctx, queue)
		}

		s := queue[0]
		if s.kind == syncing {
			sc.beginSync(ctx, s.operation)
			continue
		}

		var result any
		var failure, broken error
		if s.kind == bookmarking {
			result, failure = sc.bookmark(ctx, s.find)
		} else {
			failure, broken = sc.section(ctx, s)
		}
		if broken == nil {
			broken = sc.submit(ctx)
		}
		if broken != nil {
			s.complete(nil, cmp.Or(failure, broken))
			return broken
		}

		c := s.settlement(result, failure)
		sc.in.mu.Lock()
		c.lineage = s.endLocked()
		sc.in.mu.Unlock()
		next := &step{ctx: ctx, in: sc.in, sc: sc}
		if err := next.run(c, nil); err != nil {
			return err
		}
		queue = append(queue, next.sections...)
	}
	return nil
}

// beginSync submits the event's batch. op completes once that is durable and the event has paused,
// so a loop of syncs lets other events in.
func (sc *scope) beginSync(ctx context.Context, op operation) {
	sc.beginBatch()
	wait, err := sc.in.object.host.BeginSync(ctx)
	if err != nil {
		op.complete(nil, err)
		return
	}
	sc.event.outward = append(sc.event.outward, func(error) { op.complete(nil, wait()) })
}

// leaveSections passes the rest of a chain of sections to a task, so that a loop in the background
// does not delay its event's reply. No other event comes between.
func (sc *scope) leaveSections(ctx context.Context, queue []section) error {
	if err := sc.submit(ctx); err != nil { // otherwise the event would wait for its requests to leave
		return err
	}

	in, o := sc.in, sc.in.object
	o.leftSections = queue
	o.host.Continue(func(ctx context.Context) error {
		defer o.pin().unpin()
		if in != o.alive() {
			return nil
		}
		defer o.use(in)()
		err := in.newScope(nil).drive(ctx, callback{}, nil, nil, nil)
		return cmp.Or(err, o.submitTask(ctx))
	})
	return nil
}

// resumeSections runs what leaveSections has left. Each event calls it first, because the one that
// has left them may run more code before it ends, as to begin a stream.
func (sc *scope) resumeSections(ctx context.Context) error {
	o := sc.in.object
	if o == nil || o.leftSections == nil {
		return nil
	}

	queue := o.leftSections
	o.leftSections = nil
	if queue[0].sc.in != sc.in { // their instance has ended
		return nil
	}
	return sc.runSections(ctx, queue)
}

// section runs s. failure rejects its promise, and broken says that the event cannot continue.
func (sc *scope) section(ctx context.Context, s section) (failure, broken error) {
	body := func(ctx context.Context, undo func() error) error {
		inner := sc.in.newScope(sc)
		if undo != nil {
			inner.inTx = true
			inner.tx = &openTransaction{s.number, undo}
		}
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

	if s.kind == blocking {
		failure = sc.in.object.state.BlockConcurrency(ctx,
			func(ctx context.Context) error { return body(ctx, nil) })
	} else if err := sc.submit(ctx); err != nil { // a rollback must not undo the earlier writes
		return nil, err
	} else {
		failure = sc.transaction(ctx, body)
	}
	if _, ok := errors.AsType[*thrown](failure); ok { // JavaScript still has the exception
		failure = nil
	}
	return failure, broken
}
