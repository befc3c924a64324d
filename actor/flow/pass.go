package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// ErrSuspended is the error of a step that must wait, and of every later one of the pass. Return it
// like any error. What the function returns is then ignored, so swallowing it does no harm.
var ErrSuspended = errors.New("the run continues later")

var errNested = errors.New("cannot use the Flow in a step's function or on another goroutine, " +
	"except for Has, ID, Key, Logger, Renamed and Version: later passes would not do the same")

// Flow is one pass over a run's function. A step's function may use only [Flow.Has], [Flow.ID],
// [Flow.Key], [Flow.Logger], [Flow.Renamed] and [Flow.Version].
type Flow struct {
	keys    string // what the run's idempotency keys are made of
	version int
	steps   journal.Steps // those of r, which lets go of them at its end
	silent  atomic.Bool   // see Logger

	turn   turn
	nested atomic.Bool  // a step has found the turn taken
	late   atomic.Int32 // steps that were refused

	ctx      context.Context
	r        *run
	pass     *journal.Pass
	undo     []func() error
	output   *journal.Event // the run's result: see WithResult
	attempts int
	failed   string // the last failed step of the current compensation
	stop     *stop  // nil while the pass goes on
	probe    *probe // nil in a pass that does work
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
	wake     int64         // the next pass; 0: when a reply comes
	failing  retry.Failure // of the step that waits
	stuck    error
	broken   error  // storage has failed; the host retries the pass
	deferred string // the step that a panic has led to

	undoFailed bool
	failed     string // the last failed step of that compensation
}

func (r *run) newPass(ctx context.Context) *Flow {
	return &Flow{keys: r.s.ID().String() + "\x00" + r.head.Nonce + "\x00", version: r.head.Version,
		steps: r.steps, turn: make(turn, 1), ctx: ctx, r: r,
		pass: journal.Begin(r.steps)}
}

// runCode runs the flow's function, and the undoing if that fails.
func (f *Flow) runCode(fn func(*Flow) error) {
	f.updateLogger()
	f.turn.take()
	if cause := f.guard(func() error { return fn(f) }); cause != nil {
		f.pass.Undo(cause.Error())
		for i := len(f.undo) - 1; i >= 0 && f.stop == nil; i-- {
			f.probe.beginUndo()
			f.failed = ""
			if err := f.guard(f.undo[i]); err != nil {
				f.stick(fmt.Errorf("cannot undo: %w; the run had failed with: %w", err, cause))
				f.stop.undoFailed, f.stop.failed = true, f.failed
			}
		}
	}
}

// execute makes the pass, and stores what comes next.
func (f *Flow) execute(fn func(*Flow) error) error {
	f.runCode(fn)
	f.silent.Store(false)                       // for a step's function that was left behind
	if f.stop != nil && f.stop.deferred != "" { // the flow has recovered, so it means that step
		// Its name would not do: if that differs in each pass, this would never end.
		f.r.recovered = len(f.steps) + 1
		return f.r.newPass(f.ctx).execute(fn)
	}
	if f.stop == nil {
		head, err := f.pass.End(f.r.head, now())
		if err != nil {
			f.stick(err)
		} else if f.storeOutput(head) {
			return f.end(head)
		}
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
		// A panic may come from the zero result of a step that must wait.
		case f.stop != nil && (p == nil || f.stop.deferred == ""):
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
	} else if head.Canceled {
		f.r.s.Logger().Warn("a run is done although it was canceled", "cause",
			"no step was left, or the flow has not returned ErrCanceled")
	}
	f.r.host.Label(f.ctx, head.State, failure)
	f.r.host.FlowFails("", retry.Failure{}, false)
	err := f.r.save(f.ctx, head, nil, nil)
	if err == nil {
		f.r.announceEnd()
	}
	f.r.steps = nil // no pass needs them again
	return err
}

func (f *Flow) pause() error {
	// Operators choose and confirm repairs by this step, so it is the one that a repair changes.
	stop, step := f.stop, cmp.Or(f.stop.failed, f.pass.Last())
	if stop.broken != nil {
		return stop.broken
	}
	if stop.stuck != nil {
		var head journal.Run
		head, stop.failing = f.r.head.Stick(step, stop.stuck.Error(), now())
		stop.wake = stop.failing.Retry
		if head.Looks == 1 {
			f.r.s.Logger().Warn("a run is stuck", "effect", "it looks again every 5 minutes",
				"step", step, "error", head.Error)
		}
		f.r.host.Label(f.ctx, journal.Stuck, stop.stuck)
		if err := f.r.save(f.ctx, head, nil, nil); err != nil {
			return err
		}
	}
	// A run may rest for weeks, and meet a node that lacks its class.
	if err := driver.StoreEntry(f.ctx, f.r.s, f.r.head); err != nil {
		return err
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
	defer f.updateLogger()
	if f.unwinds(name) {
		f.stop = &stop{deferred: name}
		return ErrSuspended
	}
	s, err := f.pass.Meet(name, kind, f.r.head.Cancel, now())
	if err != nil {
		f.stick(err)
		return ErrSuspended
	}
	f.probe.noteStep(name, into)
	switch {
	case s.Finished():
	case f.probe != nil:
		f.suspend(&s, 0)
		if kind == journal.Wait && name == f.probe.name {
			f.probe.want = wantedBy(into)
		}
	default:
		f.updateLogger()
		f.r.host.Label(f.ctx, name, nil)
		s.Recover(now())
		if !f.canceled(&s) {
			work(&s)
		}
		if s.App != "" {
			f.r.host.Label(f.ctx, name, s.Err())
		}
	}
	if f.stop == nil && s.App == "" && into != nil {
		f.readResult(s, into)
	}
	if f.stop != nil {
		return ErrSuspended
	}
	if s.App != "" {
		f.failed = name
	}
	return s.Err()
}

// unwinds reports whether a new step was reached by a panic, through a deferred function. It must
// not begin: the corrected code would come to it later than this pass, and be stuck too.
func (f *Flow) unwinds(name string) bool {
	return f.steps[name] == nil && name != "" && isPanicking() && f.r.recovered != len(f.steps)+1
}

// canceled finishes s if the run was canceled, and reports that.
func (f *Flow) canceled(s *journal.Step) bool {
	head := f.r.head
	if !f.pass.Cancel(&head, s, now()) {
		return false
	}
	f.ok(f.r.saveStep(f.ctx, f.pass.At(head, s), s))
	return true
}

// save writes s, and that the run is there.
func (f *Flow) save(s *journal.Step) bool {
	return f.ok(f.r.saveStep(f.ctx, f.pass.At(f.r.head, s), s))
}
