package js

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/nodeapi"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// isolate is one engine with one version loaded. Many instances share it.
type isolate struct {
	rt      *Runtime
	version *version
	gate    *gate // nil unless the version has grants; set before loaded

	workflow string // that of its group; it never changes
	passes   passesMemory

	// Runtime.mu guards these five.
	group      group
	users      int
	hasServed  bool          // more than Load has used it
	temporary  bool          // it closes when it has no users
	closableAt time.Duration // 0 unless it has leaked: see resetLargestLeak

	memory   isolateMemory
	draining atomic.Bool              // see drain
	culprit  atomic.Pointer[instance] // set before a break ends life; nil if none stands out

	// life ends when the isolate breaks or closes. Its cause says why.
	life context.Context
	end  context.CancelCauseFunc

	numbers   atomic.Int64 // of instances and waits
	loaded    atomic.Bool
	stepping  atomic.Pointer[instance] // nil between steps
	steppedAt atomic.Int64             // when the last step began, by Runtime.readClock
	exports   program.Exports          // set before loaded

	pipes, inlets sync.Map // of all instances, by their numbers
	claims        sync.Map // by number: see addClaim

	left struct { // instances that have ended, and that JavaScript still has
		sync.Mutex
		instances []*instance
		some      atomic.Bool
	}

	owners  owners
	queue   stepQueue
	waiters cpu.Engine // the objects that wait there

	mu    sync.Mutex // held for a step, never while an event waits
	vm    *engine.VM
	step  *step // nil while the version loads
	waits map[int]*wait

	loadedWorkers map[int]*loadedWorker // by the numbers of their stubs; guarded by mu
	isLate        func() bool           // nil unless the top level of loaded code runs; likewise
}

func newIsolate(rt *Runtime, v *version, g group) *isolate {
	iso := &isolate{rt: rt, version: v, group: g, workflow: g.workflow, waits: map[int]*wait{}}
	iso.life, iso.end = context.WithCancelCause(context.Background())
	// A match may overdraw the budget as far as a growing step: see place.Heap.Overdraws.
	iso.memory.match = rt.budget.Match(rt.cfg.Memory)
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
	cfg := engine.Config{Memory: iso.rt.cfg.Memory, Funcs: iso.funcs(),
		PlainFuncs: value.PlainFuncs, BorrowFuncs: nodeapi.Funcs,
		Module: findModule, Failure: failureOf, Route: iso.route,
		Resized: iso.chargeBudget, Matching: iso.chargeMatch, Overtime: iso.inOvertime,
		Stopped: func() bool { return iso.life.Err() != nil || iso.isLate != nil && iso.isLate() }}
	cfg.LastMatch = v.keepsLastMatch()
	iso.restrict(&cfg)
	var vm *engine.VM
	err := iso.chooseEngine(&cfg)
	if err == nil {
		vm, err = engine.New(cfg, runtimeModule("main.js"))
	}
	var exports any
	iso.vm = vm
	if err == nil {
		err = vm.Step(loadTime, "configure", v.configuration(&iso.rt.cfg)...)
	}
	var main *engine.Module
	if err == nil {
		main, err = iso.findMain()
	}
	if err == nil {
		exports, err = iso.importMain(main)
	}
	if err == nil && v.isOnV8() { // the base must not include garbage
		err = vm.Collect()
	}
	if err != nil && v.loaded != nil {
		err = iso.failStart(err)
		iso.breakOff(err)
		return err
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
	lists := engine.Args{exports}.List(0)
	iso.exports = program.Exports{Classes: texts(lists.List(0)),
		Handlers: append([]string{}, texts(lists.List(1))...)}
	iso.memory.base.Store(int64(iso.noteSize()))
	iso.steppedAt.Store(int64(iso.rt.readClock()))
	iso.loaded.Store(true)
	return nil
}

func texts(list engine.Args) (out []string) {
	for i := range list {
		out = append(out, list.Text(i))
	}
	return out
}

// maxLeft is how many ended instances may wait for the next step.
const maxLeft = 256

// leave notes that an instance has ended. The next step lets JavaScript forget it, so that the
// caller need not wait for the lock.
func (iso *isolate) leave(in *instance) {
	iso.memory.garbage.Add(in.share.Load())
	iso.left.Lock()
	iso.left.instances = append(iso.left.instances, in)
	iso.left.some.Store(true)
	crowded := len(iso.left.instances) >= maxLeft
	iso.left.Unlock()
	iso.rt.release(iso, true)
	if crowded || iso.hasMuchGarbage() {
		iso.collectSoon(false)
	}
}

// dropLeft must be called with the lock held.
func (iso *isolate) dropLeft() {
	if !iso.left.some.Load() {
		return
	}
	iso.left.Lock()
	numbers := make([]any, len(iso.left.instances))
	for i, in := range iso.left.instances {
		numbers[i] = in.number
		share := int(in.share.Load())
		if in.object != nil {
			iso.memory.leaks.NoteEnd(iso.readHeap(), in.object.id, share)
		}
		iso.addShare(in, -share)
	}
	clear(iso.left.instances)
	iso.left.instances = iso.left.instances[:0]
	iso.left.some.Store(false)
	iso.left.Unlock()
	iso.vm.SetMemory(math.MaxInt) // the last step may have left no room
	for _, number := range numbers {
		iso.vm.Abandon(number.(int))
	}
	iso.vm.Post("drop", numbers)
	iso.memory.garbage.Add(-min(int64(-iso.noteSize()), iso.memory.garbage.Load()))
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
	if !iso.loaded.Load() || iso.life.Err() != nil {
		return 0
	}
	iso.collectGarbage()
	return iso.vm.Used()
}
