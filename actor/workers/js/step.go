package js

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// step is one callback and all promise jobs after it. Storage and SQL answer within it, so no other
// event can come between a read and a write. Everything else is only noted, and begins after it.
type step struct {
	ctx     context.Context // of the event
	in      *instance
	sc      *scope
	began   time.Duration // one more than the time of its first timer; 0: it has set none
	lineage *lineage      // see findLineage

	// calls begin after the step, in order. A call submits the event's writes, and those of one
	// step must stay one batch.
	calls    callList
	sections []section
	sent     socketSends
	abort    error // of ctx.abort()
	implicit implicitTransaction

	asksForReset     bool  // the code has called ctx.abort()
	largeStatements  uint8 // that were exempt from the CPU limit: see overtime.go
	inLargeStatement bool  // one of them runs
}

// leave runs start on a goroutine of its own, once the object's earlier writes are durable and its
// lease is valid. If that never happens, start gets the error and must not let anything leave.
func (s *step) leave(start func(error)) {
	s.sc.event.outward = append(s.sc.event.outward, start)
}

// wait is a promise that Go waits for. Any step of the isolate may settle it.
type wait struct {
	number int
	done   chan struct{} // closed when it is settled
	value  any
	err    error // a *thrown

	settledAt time.Time
	lineage   *lineage // while it is among the handlers of its instance

	room    seam.ResultRoom // nil unless value is the result of an object's call
	isFetch bool
	awaited *awaited // nil unless loaded code settles it
}

func (w *wait) settled() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}

// done is host.done: it settles a wait with a value, or else with an exception.
func (iso *isolate) done(a engine.Args) (any, error) {
	w := iso.waits[a.Int(0)]
	if w == nil { // its event has given up
		return nil, nil
	}
	delete(iso.waits, w.number)
	w.value = a.Any(2)
	if !a.Bool(1) {
		w.value, w.err = nil, iso.version.thrown(a, 2)
	} else if w.room != nil {
		w.keepResult()
	}
	w.settledAt = time.Now()
	close(w.done)
	return nil, nil
}

// handler returns the callback that calls a function of handlers in runtime/host.js, with the
// instance's context and args, and the wait for its result.
func (in *instance) handler(name string, args ...any) (callback, *wait) {
	w := &wait{number: int(in.iso.numbers.Add(1)), done: make(chan struct{})}
	all := append(make([]any, 0, 3+len(args)), in.number, w.number, name)
	return callback{export: "event", args: append(all, args...)}, w
}

// abandon forgets a wait that nobody needs any more.
func (in *instance) abandon(w *wait) {
	if w.lineage != nil {
		in.removeHandler(w)
	}
	if !w.settled() {
		in.iso.mu.Lock()
		defer in.iso.mu.Unlock()
		delete(in.iso.waits, w.number)
	}
	w.value, w.room = nil, nil // an idle instance may keep its last scope, and so w
}

// event runs a handler until its promise is settled. If that is rejected, the error is a *thrown.
// giveUp may be nil; if it is closed first, the error is errGaveUp.
func (in *instance) event(ctx context.Context, giveUp <-chan struct{}, name string,
	args ...any) (any, error) {
	c, w := in.handler(name, args...)
	c.trace = makeLabel(ctx)
	if name == "alarm" && in.iso.rt.HasEmailRelay() {
		c.trace = c.trace.withAttempt(alarmAttempt)
	}
	if in.object != nil && answersCall(name) {
		w.room, w.isFetch = seam.FindResultRoom(ctx), name == "fetch"
	}
	sc := in.newScope(nil)
	if name != "construct" { // the event that wakes the object must wait for all its sections
		sc.result = w
	}
	return sc.await(ctx, c, w, giveUp)
}

// await is drive for a callback and its wait.
func (sc *scope) await(ctx context.Context, c callback, w *wait, giveUp <-chan struct{}) (any,
	error) {
	defer sc.in.abandon(w)
	if err := sc.drive(ctx, c, w, w.done, giveUp); err != nil {
		return nil, err
	}
	return w.value, w.err
}

// run runs one step, and begins what it has noted.
func (sc *scope) run(ctx context.Context, c callback, w *wait) error {
	s := &step{ctx: ctx, in: sc.in, sc: sc}
	if err := s.run(c, w); err != nil || len(s.sections) == 0 {
		return err
	}
	return sc.runSections(ctx, s.sections)
}

// run is scope.run without the sections.
func (s *step) run(c callback, w *wait) error {
	in := s.in
	defer s.calls.drop()
	defer s.sent.release()
	c.decodeHeld()
	s.lineage = c.lineage
	if err := s.runPaced(c, w); err != nil {
		return in.failed(err)
	}
	if s.asksForReset { // not earlier, because a transactionSync may have been open
		s.keepCleared()
	} else if s.abort == nil {
		s.abort = s.commitDeferred()
	}
	if s.abort != nil { // Abort ends the goroutine, so it must not run within the engine
		in.end(s.abort)
		in.object.state.Abort(s.abort)
	}
	if s.began != 0 {
		in.armTimers()
	}
	if in.object != nil {
		s.noteStep(w)
		s.reviewMarks(maxMarkPause)
	}
	if len(s.sent.changed)+len(s.sent.actions) > 0 {
		if err := s.flushSockets(); err != nil {
			return err
		}
	}
	if s.sc.inTx {
		in.object.heldCalls = append(in.object.heldCalls, s.calls...)
		s.calls = nil
	}
	s.calls.start(s.ctx)
	return nil
}

// failed returns the error of an event whose instance has ended. If its isolate has ended it, the
// object is reset: the event's writes may be half of what its step meant to write.
//
// An isolate also closes after its last instance was replaced. That must not reset the object, and
// neither must an event of an earlier instance: the calls of the new one would fail.
func (in *instance) failed(why error) error {
	cause := context.Cause(in.iso.life)
	if in.object == nil || !errors.Is(why, cause) {
		return why
	}
	blameless := in != in.iso.culprit.Load()
	text := brokenText(cause)
	if in.iso.version.loaded != nil && errors.Is(cause, errOverdrawn) {
		text = explainLoadedBreak(cause) // or its host would blame code that has kept to its limit
	}
	if in == in.object.in {
		in.object.host.Break(text, blameless)
	}
	e := &actor.Error{Code: actor.CodeAborted, Outcome: actor.MayHaveRun, Reset: true,
		Message: text}
	if blameless {
		return in.object.excuse(*e)
	}
	return e
}
