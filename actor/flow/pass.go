package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/host/retry"
)

// ErrSuspended is the error of a step that must wait, and of every later one of the pass. Return it
// like any error. What the function returns is then ignored, so swallowing it does no harm.
var ErrSuspended = errors.New("the run goes on later")

var errNested = errors.New("cannot use the Flow in a step's function or on another goroutine, " +
	"except for Key, Renamed and Version: later passes would not do the same")

// Flow is one pass over a run's function. A step's function may use only [Flow.Key],
// [Flow.Renamed] and [Flow.Version].
type Flow struct {
	keys    string // what the run's idempotency keys are made of
	version int
	stored  journal.Steps // when the pass began; it never changes

	turn   turn
	nested atomic.Bool  // a step has found the turn taken
	late   atomic.Int32 // steps that were refused

	ctx      context.Context
	r        *run
	pass     *journal.Pass
	undo     []func() error
	attempts int
	stop     *stop // nil while the pass goes on
}

// turn is the right to use a Flow. A step has it while it runs, and the pass keeps it at its end.
// Steps never wait for it: one that finds it taken was begun within another, or on a goroutine.
type turn chan struct{}

func (t turn) take()    { t <- struct{}{} }
func (t turn) release() { <-t }

func (t turn) try() bool {
	select {
	case t <- struct{}{}:
		return true
	default:
		return false
	}
}

// stop says why a pass ends before its run does.
type stop struct {
	wake    int64         // the next pass; 0: when a reply comes
	failing retry.Failure // of the step that waits
	stuck   error
	broken  error // storage has failed; the host retries the pass
}

func (r *run) newPass(ctx context.Context) *Flow {
	return &Flow{keys: r.s.ID().String() + "\x00" + r.head.Nonce + "\x00", version: r.head.Version,
		stored: maps.Clone(r.steps), turn: make(turn, 1), ctx: ctx, r: r,
		pass: journal.Begin(r.steps)}
}

// execute makes the pass, and stores what comes next.
func (f *Flow) execute(fn func(*Flow) error) error {
	f.turn.take()
	if cause := f.guard(func() error { return fn(f) }); cause != nil {
		f.pass.Undo(cause.Error())
		for i := len(f.undo) - 1; i >= 0 && f.stop == nil; i-- {
			if err := f.guard(f.undo[i]); err != nil {
				f.stick(fmt.Errorf("cannot undo: %w; the run had failed with: %w", err, cause))
			}
		}
	}
	if f.stop == nil {
		head, err := f.pass.End(f.r.head, now())
		if err == nil {
			return f.end(head)
		}
		f.stick(err)
	}
	return f.pause()
}

// guard runs code of the flow, and returns its error unless the pass has stopped. It releases
// the turn only meanwhile, so that no goroutine which that code has left behind begins a step.
func (f *Flow) guard(fn func() error) (err error) {
	defer func() {
		p := recover()
		f.turn.take()
		switch {
		case f.stop != nil: // a panic may come from the zero result of a step that must wait
		case p != nil:
			f.r.s.Logger().Error("a flow panicked; the run is stuck", "panic", p,
				"stack", string(debug.Stack()))
			f.stick(fmt.Errorf("the flow panicked: %v", p))
		case f.nested.Load():
			f.stick(errNested)
		case errors.Is(err, ErrSuspended):
			f.stick(errors.New("the flow returned ErrSuspended, but none of its steps did"))
		}
		if f.stop != nil {
			err = nil
		}
	}()
	f.turn.release()
	return plain(fn())
}

// plain returns nil for a nil *actor.Error, as the host does for methods.
func plain(err error) error {
	if e, ok := err.(*actor.Error); ok && e == nil {
		return nil
	}
	return err
}

func (f *Flow) end(head journal.Run) error {
	if err := f.r.expire(f.ctx); err != nil {
		return err
	}
	var failure error
	if head.State == journal.Failed {
		failure = errors.New(head.Error)
	}
	f.r.host.Label(f.ctx, head.State, failure)
	f.r.host.FlowFails("", retry.Failure{}, false)
	err := f.r.save(f.ctx, head, nil, nil)
	f.r.steps = nil // no pass needs them again
	return err
}

func (f *Flow) pause() error {
	stop, step := f.stop, f.pass.Last()
	if stop.broken != nil {
		return stop.broken
	}
	if stop.stuck != nil {
		var head journal.Run
		head, stop.failing = f.r.head.Stick(step, stop.stuck.Error(), now())
		if stop.wake = stop.failing.Retry; head.Looks == 1 {
			f.r.s.Logger().Warn("a run is stuck", "effect", "it looks again every 5 minutes",
				"step", step, "error", head.Error)
		}
		f.r.host.Label(f.ctx, journal.Stuck, stop.stuck)
		if err := f.r.save(f.ctx, head, nil, nil); err != nil {
			return err
		}
	}
	f.r.host.FlowFails(step, stop.failing, stop.stuck != nil)
	if stop.wake == 0 {
		return nil
	}
	return f.r.wakeAt(f.ctx, stop.wake)
}

func (f *Flow) stick(why error) { f.stop = &stop{stuck: why} }

// suspend ends the pass, because s must wait.
func (f *Flow) suspend(s *journal.Step, until int64) {
	f.stop = &stop{wake: until, failing: s.Failing()}
}

// ok reports whether err, which comes from the host, is nil. Otherwise it ends the pass.
func (f *Flow) ok(err error) bool {
	if err != nil {
		f.stop = &stop{broken: err}
	}
	return err == nil
}

// lateMost ends a loop that swallows ErrSuspended, and would otherwise spin forever.
const lateMost = 100 * journal.MaxSteps

// enter takes the turn if the pass goes on.
func (f *Flow) enter() bool {
	if !f.turn.try() {
		f.nested.Store(true)
		return false
	}
	if f.stop == nil {
		return true
	}
	f.turn.release()
	if f.late.Add(1) > lateMost {
		panic(ErrSuspended) // guard ignores it
	}
	return false
}

// step returns the result of a step, and decodes its value if into is not nil. If the step is not
// finished, work finishes it or stops the pass.
func (f *Flow) step(name, kind string, into any, work func(*journal.Step)) error {
	if !f.enter() {
		return ErrSuspended
	}
	defer f.turn.release()
	s, err := f.pass.Meet(name, kind, now())
	if err != nil {
		f.stick(err)
		return ErrSuspended
	}
	if !s.Finished() {
		f.r.host.Label(f.ctx, name, nil)
		if s.Recover(now()); !f.canceled(&s) {
			work(&s)
		}
		if s.App != "" {
			f.r.host.Label(f.ctx, name, s.Err())
		}
	}
	switch {
	case f.stop != nil:
	case s.App != "" || into == nil:
		return s.Err()
	case s.HasValue:
		if f.read(s.ValueKey(), into, "the result of this step") {
			return nil
		}
	case s.Kind == journal.Call: // its method returns no value
		return nil
	default:
		f.stick(fmt.Errorf("step %q has finished without a result, and the code wants one", name))
	}
	return ErrSuspended
}

// canceled finishes s if the run was canceled, and reports that.
func (f *Flow) canceled(s *journal.Step) bool {
	head := f.r.head
	if !f.pass.Cancel(&head, s, now()) {
		return false
	}
	f.ok(f.r.save(f.ctx, f.pass.At(head, s), s, nil))
	return true
}

// save writes s, and that the run is there.
func (f *Flow) save(s *journal.Step) bool {
	return f.ok(f.r.save(f.ctx, f.pass.At(f.r.head, s), s, nil))
}

// read decodes a stored value, or stops the pass.
func (f *Flow) read(key string, into any, what string) bool {
	found, err := f.r.s.Storage().Get(f.ctx, key, into)
	switch {
	case found && err != nil:
		f.stick(fmt.Errorf("%s does not fit its type: %w", what, cmp.Or(errors.Unwrap(err), err)))
	case f.ok(err) && !found:
		f.stick(fmt.Errorf("%s is missing in the run's storage", what))
	}
	return f.stop == nil
}
