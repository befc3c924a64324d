package engine

import (
	"errors"
	"fmt"
	"maps"
	"time"
)

// This file has the node's end of the sandbox; sandbox_serve.go has the child's. The code may have
// taken the child over, so the node believes nothing that it sends. The kernel's figures enforce
// its limits, here and in package process.

// Bounds of what a child may ask for. An honest one reaches other limits first.
const (
	maxNesting = 2048    // of orders: each level takes some of the node's stack
	maxLabel   = 8 << 10 // bytes
	maxRouted  = 1 << 17 // continuations that are parked, and whose steps have not come yet

	// After stallTime, a child must have computed for this fraction of the time that the node has
	// waited for it. Otherwise it could hold its isolate for days by sending a byte now and then.
	leastCPUShare = 50

	// measureAfter is the wait from which a child may have grown enough to be measured at once.
	measureAfter = 2 * time.Millisecond
)

// distrust is what the node keeps to check a child in the sandbox.
type distrust struct {
	freeIndex, heapIndex int // of $free and $heap in child.funcs

	nesting int  // of the orders that run
	isQuiet bool // the innermost one runs no JavaScript
	isTimed bool // the outermost one is no step, and has begun the stopwatch itself
	routed  int

	waitedBefore time.Duration // at the beginning of the outermost order
	slowFrom     time.Duration // the child's CPU time when that order became slow; 0 before
}

func (vm *VM) isSandbox() bool { return vm.cfg.Sandbox != nil }

func (vm *VM) startSandbox(names []any) error {
	c := vm.child
	if err := c.Limit(c.findMaxData()); err != nil {
		return err
	}
	_, err := vm.runInChild(orderTime, opStart, names, vm.cfg.Memory, vm.cfg.LastMatch)
	return err
}

// Run calls one of Guest.Tools in the VM's sandbox, under the limits of a step. An error of the
// tool is an *Exception. The result is as untrusted as the code.
func (vm *VM) Run(limit time.Duration, tool string, args ...any) (any, error) {
	if !vm.isSandbox() {
		return nil, fmt.Errorf("cannot run %s: the isolate is not in a sandbox", tool)
	}
	return vm.runInChild(limit, opRun, tool, args)
}

func (vm *VM) listSandboxFuncs() map[string]Func {
	c := vm.child
	all := map[string]Func{
		"$free": vm.freeForChild,
		"$heap": func(a Args) (any, error) {
			vm.noteHeap(a.Int(0), 0)
			vm.reportChange()
			return nil, nil
		},
		"$code": func(a Args) (any, error) {
			m := vm.cfg.Module(a.Text(0), a.Text(1))
			if m == nil || !vm.isRuntime([]byte(m.Name)) {
				return nil, nil
			}
			defer vm.Pause()() // only the first child of the process would pay for parsing
			return describeCode(m, vm.mainName, vm.cfg.Module), nil
		},
		"$route": func(a Args) (any, error) {
			route := vm.route(Owner{a.Int(0), a.Int(1)})
			if route == Park { // Config.Route has queued a step
				if c.routed++; c.routed > maxRouted {
					panic(ErrMemory)
				}
			}
			return int(route), nil
		},
	}
	maps.Copy(all, vm.cfg.Funcs)
	return all
}

// beginOrder precedes each order to a sandbox. It returns the argument of endOrder.
func (vm *VM) beginOrder(op int) (wasQuiet bool) {
	c := vm.child
	if c.nesting++; c.nesting > maxNesting {
		panic(errMalformed)
	}
	wasQuiet = c.isQuiet
	// A Func that asks for a collection does not expect that others run meanwhile.
	c.isQuiet = op == opRun || op == opCollect && c.nesting > 1
	if c.nesting > 1 {
		return wasQuiet
	}

	if op == opStep {
		c.routed = max(c.routed-1, 0)
	}
	c.waitedBefore = c.Waited()
	c.slowFrom = 0
	c.BeginOrder()
	if c.isTimed = !vm.watch.isStepping(); c.isTimed {
		vm.beginStep(orderTime)
	}
	return wasQuiet
}

func (vm *VM) endOrder(wasQuiet bool) {
	c := vm.child
	c.isQuiet = wasQuiet
	if c.nesting--; c.nesting > 0 {
		return
	}
	c.EndOrder()
	if c.isTimed {
		vm.endStep()
	}
}

// mayCall reports whether a frame is a call that the child may make now.
func (d *distrust) mayCall(op, index int, a Args) bool {
	return (op == opCall || op == opPost) && len(a.Text(3)) <= maxLabel &&
		(!d.isQuiet || index == d.freeIndex || index == d.heapIndex)
}

// isTrickling reports whether the child keeps the node waiting, and wants no CPU either.
func (c *child) isTrickling() bool {
	waited := c.Waited() - c.waitedBefore
	if c.nesting == 0 || waited < time.Second {
		return false
	}
	if c.slowFrom == 0 {
		c.slowFrom = c.ReadCPU()
	}
	return waited > stallTime+leastCPUShare*(c.ReadCPU()-c.slowFrom) && !c.IsReady()
}

// settleSandbox follows each step. The child's engine has enforced the limit already, if it is
// honest.
func (vm *VM) settleSandbox() error {
	c := vm.child
	if c.Waited()-c.waitedBefore >= measureAfter {
		vm.noteMoved(1, c.Measure())
	}
	vm.reportChange()
	return nil
}

// findChildLimit returns the limit of the child's heap: the rest is for what the node keeps for it.
func (vm *VM) findChildLimit() int { return vm.cfg.Memory - (vm.mem.used - vm.child.heap) }

// findMaxFrame returns the most bytes of a frame from the child, and of its lists in Go.
func (vm *VM) findMaxFrame() int {
	if vm.isSandbox() {
		return vm.child.limit + largeBuffer
	}
	return vm.child.findMaxData()
}

// findHidden returns the memory of a sandbox beyond the heap that it has reported, in whole MiB.
func (c *child) findHidden() int {
	if c.Size() == 0 {
		return childOverhead
	}
	return (max(c.Size()-c.heap, 0)>>20 + 1) << 20
}

// describeOutcome returns the last values of opEnd.
func describeOutcome(result any, err error) []any {
	if e, ok := errors.AsType[*Exception](err); ok {
		return []any{nil, e.Text, e.Stack}
	}
	if t, ok := errors.AsType[*Thrown](err); ok {
		return []any{nil, t.Name + ": " + t.Message, ""}
	}
	if err != nil {
		return []any{nil, "Error: " + err.Error(), ""}
	}
	return []any{result}
}
