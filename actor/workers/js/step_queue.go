package js

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/place"
)

// stepQueue has the steps that wait for an isolate. One goroutine runs them back to back. So the
// engine's code and heap stay in the CPU's caches, only one stack grows, and a child gets many
// steps with one system call. Only the steps of a streak bypass it.
type stepQueue struct {
	mu      sync.Mutex
	waiting []*queuedStep
	wake    chan struct{} // nil while no goroutine serves the queue
	streak  streak
	load    place.Load

	loadedUntil atomic.Int64 // by Runtime.readClock
}

// queuedStep is a step with what it begins with.
type queuedStep struct {
	*step
	callback callback
	wait     *wait // that the callback begins; may be nil
	hints    []any // see step.listHints
	asked    time.Duration
	room     seam.ResultRoom // nil if the step must not return to wait for room

	err  error
	done sync.WaitGroup
}

// Lock implements sync.Locker for cpu.Engine, which counts the events that wait.
func (t *queuedStep) Lock()   { t.done.Wait() }
func (t *queuedStep) Unlock() {}

// run runs one step. w, if not nil, is a wait that the callback begins. The error says that the
// isolate or the instance has ended. If room is not nil, it may also be errNeedsRoom.
func (iso *isolate) run(s *step, c callback, w *wait, room seam.ResultRoom) error {
	t := &queuedStep{step: s, callback: c, wait: w, room: room, hints: s.listHints(c),
		asked: iso.rt.readClock()}
	t.done.Add(1)

	q := &iso.queue
	q.mu.Lock()
	if q.streak.add(s.in.number) {
		q.mu.Unlock()
		iso.runRound([]*queuedStep{t})
		return t.err
	}
	q.waiting = append(q.waiting, t)
	if q.wake == nil {
		q.wake = make(chan struct{}, 1)
		go iso.serveSteps(q.wake)
	}
	notify(q.wake)
	q.mu.Unlock()

	if s.in.object != nil {
		iso.waiters.Lock(t)
	} else {
		t.Lock()
	}
	return t.err
}

// serveSteps ends with the isolate. A step that comes later starts it again, and fails.
func (iso *isolate) serveSteps(wake <-chan struct{}) {
	var steps []*queuedStep
	for q, hasEnded := &iso.queue, false; !hasEnded; {
		select {
		case <-wake:
			runtime.Gosched() // the steps of goroutines that are ready join this round
		case <-iso.life.Done():
			hasEnded = true
		}

		q.mu.Lock()
		steps, q.waiting = q.waiting, steps[:0]
		if hasEnded {
			q.wake = nil
		}
		q.mu.Unlock()

		wasDeep := iso.runRound(steps)

		// Deep recursion grows the stack to megabytes, and Go takes many collections to shrink it.
		if wasDeep && !hasEnded {
			go iso.serveSteps(wake)
			return
		}
	}
}

// runRound runs and clears some steps, and reports whether one has nested its calls deeply.
func (iso *isolate) runRound(steps []*queuedStep) (wasDeep bool) {
	began := iso.rt.readClock()
	for len(steps) > 0 {
		count, isDeep := iso.runFirst(steps)
		clear(steps[:count]) // a long round would keep all its results in memory
		steps, wasDeep = steps[count:], wasDeep || isDeep
	}

	q := &iso.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.loadedUntil.Store(int64(q.load.Add(began, iso.rt.readClock())))
	if wasDeep {
		q.streak = streak{} // a few more such stacks would far exceed maxStacks
	}
	return wasDeep
}

// runFirst runs the first of some steps, and on V8 those that can follow it at once.
func (iso *isolate) runFirst(steps []*queuedStep) (count int, wasDeep bool) {
	iso.mu.Lock()
	defer iso.mu.Unlock()
	t := steps[0]
	if t.needsRoom() {
		t.err = errNeedsRoom
		t.done.Done()
		return 1, false
	}
	if t.isWanted() {
		iso.prepareMemory()
	}
	if !t.isWanted() { // to make room may have ended it
		t.err = context.Cause(t.in.life)
		t.done.Done()
		return 1, false
	}

	count = max(iso.announce(steps), 1)
	for _, t := range steps[:count] {
		t.err = iso.runStep(t)
		t.done.Done()
	}
	return count, iso.vm.TakeDeep()
}

// isWanted reports whether the step may begin. JavaScript may have forgotten an instance that has
// ended.
func (t *queuedStep) isWanted() bool {
	return t.in.life.Err() == nil && (t.callback.wanted == nil || t.callback.wanted.Err() == nil)
}

func (t *queuedStep) needsRoom() bool { return t.room != nil && t.room.IsNeeded() }

// announce sends a child the first steps together, and returns how many. They can then no longer be
// called off, and the child collects no garbage between them.
func (iso *isolate) announce(steps []*queuedStep) (count int) {
	if len(steps) == 1 || !iso.version.isOnV8() || iso.readHeap().IsNearLimit() ||
		iso.gate != nil { // it must see each step first
		return 0
	}

	for _, t := range steps {
		if t.callback.wanted != nil || !t.isWanted() || t.needsRoom() {
			break
		}
		t.address(iso.vm)
		if !iso.vm.Announce(t.callback.export, t.callback.args...) {
			break
		}
		count++
	}
	return count
}

func (t *queuedStep) address(vm *engine.VM) {
	vm.SetOwner(t.sc.owner())
	vm.SetLabel(string(t.callback.trace))
	vm.SetHints(t.hints)
}

// runStep must be called with the lock held.
func (iso *isolate) runStep(t *queuedStep) error {
	if iso.life.Err() != nil { // an earlier step has broken it
		return context.Cause(iso.life)
	}

	now := iso.rt.readClock()
	iso.rt.waited.Add(int64(now - t.asked))
	iso.steppedAt.Store(int64(now))
	iso.stepping.Store(t.in)
	defer iso.stepping.Store(nil)
	if t.wait != nil {
		iso.waits[t.wait.number] = t.wait
	}

	iso.limitMemory(t.in)
	t.address(iso.vm)
	iso.step = t.step
	err := iso.gate.beginStep(t)
	if err == nil {
		err = iso.vm.Step(t.findCPULimit(), t.callback.export, t.callback.args...)
	}
	iso.gate.endStep(t)
	iso.step = nil
	spent := iso.vm.Spent()
	if iso.version.loaded != nil {
		err = t.chargeLoaded(spent, err)
	}
	if spent >= place.LongStep { // also if the CPU limit has ended it
		iso.rt.countLongStep(iso.version, spent)
	}
	if errors.Is(err, engine.ErrBroken) {
		if iso.life.Err() != nil { // it was closed during the step, which is no fault of the code
			return context.Cause(iso.life)
		}
		err = t.explainBreak(err)
		iso.noteBreak(t.in, err)
		iso.breakOff(err)
		return err
	}

	change := iso.noteSize()
	iso.addShare(t.in, iso.shareGrowth(change))
	if change < 0 {
		iso.scaleShares()
	}
	if spent >= place.LongStep {
		t.in.noteLongStep(spent)
	}
	if e, ok := errors.AsType[*engine.Exception](err); ok && t.abort == nil {
		t.uncaught("Uncaught "+e.Text, e.Stack)
	}
	return nil
}
