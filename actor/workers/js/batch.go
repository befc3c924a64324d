package js

import (
	"context"
	"errors"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// A reset discards what its event has not submitted, and in workerd only what its own callback has
// written. So each step's writes are submitted before the next step. deleteAll stays in its
// step, so that an object that clears and rebuilds its data has the old data or the new. But
// `await storage.deleteAll(); ctx.abort()` is how objects end themselves: see keepCleared.

// noteCleared is called when the promise of deleteAll is about to resolve.
func (s *step) noteCleared(engine.Args) (any, error) {
	s.sc.event.cleared = true
	return nil, nil
}

// beginBatch notes that the event's batch is being submitted.
func (sc *scope) beginBatch() { sc.event.split, sc.event.cleared = true, false }

// keepCleared comes before a reset that the code asks for, and stores an awaited deleteAll.
// Deleting again discards what the step has written since. If that fails, the reset leaves the old
// data.
func (s *step) keepCleared() {
	if !s.sc.event.cleared || s.sc.inTx {
		return
	}
	if _, err := s.deleteAll(nil); err == nil && s.commitDeferred() == nil {
		_ = s.sc.sync(s.ctx)
	}
}

// submit comes before a step. It submits what the steps before have written and sent, and lets what
// they have begun leave once that is durable. It keeps the turn, so no other event comes between.
//
// A message or a call with a key stays one batch with its receipt until it first waits. Otherwise a
// failover between two batches would repeat the writes of the first.
func (sc *scope) submit(ctx context.Context) error {
	o, event := sc.in.object, sc.event
	if o == nil || sc.inTx || len(event.outward) == 0 && !event.split && o.host.HasReceipt(ctx) {
		return nil
	}
	return sc.push(ctx)
}

// push is submit without its exceptions. The writes of an open transaction stay behind.
func (sc *scope) push(ctx context.Context) error {
	var passed func(error)
	if outward := sc.event.outward; len(outward) > 0 {
		passed = func(err error) { sc.in.startAll(outward, err) }
	}
	if err := sc.in.object.host.Submit(ctx, passed); err != nil {
		return err
	}
	sc.beginBatch()
	sc.event.outward = nil
	return nil
}

// sync makes the event's batch durable, and begins the next.
func (sc *scope) sync(ctx context.Context) error {
	sc.beginBatch()
	return sc.in.object.state.Storage().Sync(ctx)
}

// inTermsOfJS replaces the advice for Go in the error for a full batch. The code stays, or the
// exception would end a message for good.
func inTermsOfJS(err error) error {
	if !errors.Is(err, actor.ErrBatchTooLarge) {
		return err
	}
	cause, _, _ := strings.Cut(err.Error(), "; call Sync")
	return &actor.Error{Code: actor.CodeBatchTooLarge, Message: cause + "; write in parts, with " +
		"`await storage.sync()` between them and no transaction around them"}
}
