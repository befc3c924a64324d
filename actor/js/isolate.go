package js

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/actor/js/engine"
	"github.com/ringfence/ringfence/actor/js/internal/value"
	"github.com/ringfence/ringfence/actor/js/program"
)

// isolate is one engine with one version loaded. Many instances share it.
type isolate struct {
	rt      *Runtime
	version *version
	place   int
	users   int // guarded by Runtime.mu

	// life ends when the isolate breaks or closes. Its cause says why.
	life context.Context
	end  context.CancelCauseFunc

	numbers  atomic.Int64 // of instances and waits
	loaded   atomic.Bool
	stepping atomic.Bool
	deep     atomic.Int32    // see deepSteps
	exports  program.Exports // set before loaded

	pipes, inlets sync.Map // of all instances, by their numbers

	left struct { // instances that have ended, and that JavaScript still has
		sync.Mutex
		numbers []any
		some    atomic.Bool
	}

	owners  owners
	waiters cpu.Engine // the objects that wait for mu

	mu    sync.Mutex // held for a step, never while an event waits
	vm    *engine.VM
	step  *step // nil while the version loads
	waits map[int]*wait
}

func newIsolate(rt *Runtime, v *version, place int) *isolate {
	iso := &isolate{rt: rt, version: v, place: place, waits: map[int]*wait{}}
	iso.life, iso.end = context.WithCancelCause(context.Background())
	return iso
}

// load loads the version, unless that was done. After an error the isolate has ended.
func (iso *isolate) load() error {
	if iso.loaded.Load() {
		return nil
	}
	iso.mu.Lock()
	defer iso.mu.Unlock()
	if iso.loaded.Load() || iso.life.Err() != nil {
		return context.Cause(iso.life)
	}
	v := iso.version
	vm, err := engine.New(engine.Config{Memory: iso.rt.cfg.Memory, Funcs: iso.funcs(),
		PlainFuncs: value.PlainFuncs, Module: findModule, Failure: failureOf, Route: iso.route,
		Stopped: func() bool { return iso.life.Err() != nil }},
		runtimeModule("main.js"))
	var exports any
	if iso.vm = vm; err == nil {
		err = vm.Step(loadTime, "configure", v.configuration()...)
	}
	if err == nil {
		exports, err = vm.Import(loadTime, v.module, "loaded")
	}
	iso.rt.noteLoad(v, err)
	if err != nil {
		if e, ok := errors.AsType[*engine.Exception](err); ok {
			err = errors.New(v.redactor.Replace(v.stacks.after(e.Text, e.Stack)))
		}
		err = fmt.Errorf("cannot load the Worker %s: %w", v.Worker, err)
		iso.breakOff(err)
		return err
	}
	lists := engine.Args(exports.([]any))
	iso.exports = program.Exports{Classes: texts(lists.List(0)), Handlers: texts(lists.List(1))}
	iso.loaded.Store(true)
	return nil
}

func texts(list engine.Args) (out []string) {
	for i := range list {
		out = append(out, list.Text(i))
	}
	return out
}

// run runs one step. w, if not nil, is a wait that the callback begins. The error says that the
// isolate has ended.
func (iso *isolate) run(s *step, c callback, w *wait) error {
	if s.in.object != nil {
		iso.waiters.Lock(&iso.mu)
	} else {
		iso.mu.Lock()
	}
	defer iso.mu.Unlock()
	if s.in.life.Err() != nil { // JavaScript may have forgotten the instance
		return context.Cause(s.in.life)
	}
	iso.stepping.Store(true)
	defer iso.stepping.Store(false)
	if w != nil {
		iso.waits[w.number] = w
	}
	iso.dropLeft()
	iso.step = s
	iso.vm.SetOwner(s.sc.owner())
	err := iso.vm.Step(cmp.Or(iso.version.CPU, stepTime), c.export, c.args...)
	iso.step = nil
	iso.noteDepth()
	if errors.Is(err, engine.ErrBroken) {
		if iso.life.Err() != nil { // it was closed during the step, which is no fault of the code
			return context.Cause(iso.life)
		}
		iso.rt.cfg.Logger.Error("an isolate has broken", "effect", "its objects are reset",
			"worker", iso.version.Worker, "in", s.in.name(), "error", err)
		iso.rt.noteBreak(iso.version)
		iso.breakOff(err)
		return err
	}
	if e, ok := errors.AsType[*engine.Exception](err); ok {
		s.uncaught(e.Text, e.Stack)
	}
	return nil
}

// leave notes that an instance has ended. The next step lets JavaScript forget it, so that the
// caller need not wait for the lock.
func (iso *isolate) leave(number int) {
	iso.left.Lock()
	iso.left.numbers = append(iso.left.numbers, number)
	iso.left.some.Store(true)
	iso.left.Unlock()
	iso.rt.release(iso, true)
}

// dropLeft must be called with the lock held.
func (iso *isolate) dropLeft() {
	if !iso.left.some.Load() {
		return
	}
	iso.left.Lock()
	numbers := iso.left.numbers
	iso.left.numbers = nil
	iso.left.some.Store(false)
	iso.left.Unlock()
	for _, number := range numbers {
		iso.vm.Abandon(number.(int))
	}
	_, _ = iso.vm.Call("drop", numbers) // if the VM breaks, its next use says so
}

// breakOff ends the isolate and all its instances. Call it with the lock held.
func (iso *isolate) breakOff(why error) {
	iso.rt.forget(iso)
	iso.end(why)
	if iso.vm != nil {
		iso.vm.Close()
	}
}

func (iso *isolate) close() {
	iso.mu.Lock()
	defer iso.mu.Unlock()
	iso.breakOff(errClosed)
}

func (iso *isolate) used() int {
	iso.mu.Lock()
	defer iso.mu.Unlock()
	if !iso.loaded.Load() {
		return 0
	}
	iso.dropLeft()
	_ = iso.vm.Collect() // a broken VM uses nothing
	return iso.vm.Used()
}
