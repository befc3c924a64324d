package engine

import (
	"runtime"
	"sync/atomic"
	"time"

	"modernc.org/libc"
)

// stopwatch measures the CPU time of a step, so that a busy machine or a slow disk breaks no VM.
// Only threads have a clock for that, so the step's goroutine must stay on its thread. Short steps
// do not pay for this: measuring begins at the engine's second poll, or when the watchdog asks.
type stopwatch struct {
	steps atomic.Uint32 // counts beginnings and ends, so it is odd during a step
	due   atomic.Bool   // the watchdog has asked for a check
	eager atomic.Int32  // how many more steps are measured from their beginning

	// Only the watchdog uses these.
	seen    uint32 // steps, at its last round
	ignored int    // rounds since the step's last check

	limit     time.Duration // 0: none
	spent     time.Duration
	last      time.Duration // the thread's clock at the last reading
	polled    bool
	measuring bool

	// A step does not pay for its first garbage collection, which takes as long as the data of all
	// objects in the VM requires.
	collected, excused bool

	interrupts int // see CountOperations
}

func (w *stopwatch) isStepping() bool { return w.steps.Load()%2 == 1 }

// readCPU returns the clock of the step's thread, together with that of the VM's child.
func (vm *VM) readCPU() time.Duration {
	if vm.child != nil {
		return readThreadClock() + vm.child.ReadCPU()
	}
	return readThreadClock()
}

func (vm *VM) beginStep(limit time.Duration) {
	w := &vm.watch
	w.limit = limit
	w.spent = 0
	w.polled = false
	w.excused = false
	w.steps.Add(1)
	if !vm.served {
		wakeWatchdog()
	}
	if w.eager.Load() > 0 {
		w.eager.Add(-1)
		vm.Measure()
	} else if vm.isSandbox() { // its limits may be milliseconds, and a round trip costs more
		vm.Measure()
	}
}

func (vm *VM) endStep() {
	w := &vm.watch
	w.steps.Add(1)
	if w.measuring {
		vm.readClock()
		w.measuring = false
		runtime.UnlockOSThread()
	}
	if vm.mem.peak-vm.mem.used > maxFreeBytes && vm.broken == nil && vm.child == nil {
		vm.trimHeap()
	}
}

// Spent returns the CPU time of the last step, with that of its Funcs. Except in the sandbox, it
// omits the beginning of the step, usually less than 20 ms.
func (vm *VM) Spent() time.Duration { return vm.watch.spent }

// Measure starts to count the step's CPU time, unless that has begun. A slow Func that cannot call
// Check calls it first.
func (vm *VM) Measure() {
	if w := &vm.watch; !w.measuring && w.isStepping() {
		runtime.LockOSThread()
		vm.noteCollection()
		w.measuring, w.collected, w.last = true, false, vm.readCPU()
	}
}

// Pause stops counting the step's CPU time until resume. A Func that has a time limit of its own
// calls both, and does not call Check in between.
func (vm *VM) Pause() (resume func()) {
	w := &vm.watch
	vm.Measure()
	if !w.measuring {
		return func() {}
	}
	vm.readClock()
	return func() { w.last = vm.readCPU() }
}

// Exempt begins work that does not count against the step's limit: end raises the limit by the CPU
// time since. Until then, Config.Overtime must keep the step alive. Unlike after Pause, the Func
// may call Check, and Spent includes the work.
func (vm *VM) Exempt() (end func()) {
	w := &vm.watch
	vm.Measure()
	if !w.measuring || w.limit == 0 {
		return func() {}
	}

	vm.readClock()
	before := w.spent
	return func() {
		vm.readClock()
		w.limit += w.spent - before
	}
}

// Check lets a slow Func ask whether to give up. It is cheap, and must run on the step's goroutine.
// After an error the VM is broken, and the Func's result is ignored.
func (vm *VM) Check() error {
	if vm.watch.due.Load() {
		vm.checkLimits()
	}
	return vm.broken
}

// poll leaves the engine if the step must end.
func (vm *VM) poll() {
	if err := vm.Check(); err != nil {
		panic(err)
	}
}

func (vm *VM) checkLimits() {
	w := &vm.watch
	w.due.Store(false)
	switch {
	case vm.broken != nil:
	case vm.cfg.Stopped != nil && vm.cfg.Stopped():
		vm.broken = errClosed
	case vm.child != nil && vm.child.isTooLarge():
		vm.broken = ErrMemory
	case vm.isSandbox() && vm.child.isTrickling():
		vm.broken = errStalled
	case !w.measuring:
		vm.Measure()
	default:
		vm.readClock()
		if w.limit > 0 && w.spent > w.limit && (vm.cfg.Overtime == nil || !vm.cfg.Overtime()) {
			vm.broken = ErrTime
		}
	}
}

func (vm *VM) readClock() {
	w, now := &vm.watch, vm.readCPU()
	vm.noteCollection()
	if w.collected && !w.excused {
		w.excused = true
	} else {
		w.spent += max(now-w.last, 0) // the clock of a child ends with it
	}
	w.last = now
}

// interrupt is the engine's callback after 10,000 calls and jumps, or when the watchdog asks.
func interrupt(_ *libc.TLS, _, id uintptr) int32 {
	vm := vms.all[id]
	vm.watch.interrupts++
	vm.sampleDepth()
	if vm.watch.polled {
		vm.checkLimits()
	}
	vm.watch.polled = true
	vm.poll()
	return 0
}
