package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
)

// The kinds of frames; internal/v8/child/serve.js has the same list. Either side may call the
// other, which then answers with opReturn or opThrow (Go), or with opEnd (the child).
const (
	opStart = iota
	opStep
	opCall
	opPost // a call without a reply, which travels with the next frame
	opImport
	opCollect
	opReturn
	opThrow
	opResume
	opAbandon
	opEnd
	opRun // this and the next exist only in the sandbox
	opPrepare
)

// child is the process that has the heap of a VM, on V8 or in the sandbox. It waits for each Func
// whose result it needs, so storage answers within a step, as it does within the node.
type child struct {
	*process.Child
	funcs []Func
	out   []byte // frames that are not sent yet
	in    []byte
	taken int // of in

	ahead        int  // steps that are announced, and have not begun here
	isUnanswered bool // of the Func that runs

	childMemory
	distrust
	idleTicks int           // in a row, in which the child has used no CPU time
	waitTicks int           // in a row
	lastCPU   time.Duration // at the last tick
}

// A buffer of frames that has passed largeBuffer shrinks again.
const smallBuffer, largeBuffer = 64 << 10, 4 << 20

const (
	// stallTime ends a child that is stopped or blocked, and so never reaches its limit.
	stallTime = 10 * time.Second
	// orderTime limits the work outside steps: the start, and a collection.
	orderTime = time.Minute
)

var (
	errMalformed = fmt.Errorf("%w: its process has sent a malformed frame", ErrBroken)
	errStalled   = fmt.Errorf("%w: its process has stopped responding", ErrBroken)
)

func (vm *VM) startChild(main *Module) (err error) {
	p, err := vm.takeProcess()
	if err != nil {
		return err
	}

	c := &child{Child: p, in: make([]byte, 0, smallBuffer),
		childMemory: childMemory{limit: vm.cfg.Memory}}
	vm.child, vm.natives.open, vm.modules[main.Name] = c, map[uintptr]*Native{}, main
	names := vm.nameChildFuncs()
	if vm.isSandbox() {
		return vm.startSandbox(names)
	}

	if _, err = vm.ask(opStart, names, main.Name, c.findMaxData()); err == nil {
		c.limitData()
		err = vm.settleHeap()
	}
	return err
}

func (vm *VM) takeProcess() (*process.Child, error) {
	if vm.isSandbox() {
		return vm.cfg.Sandbox()
	}
	if vm.cfg.Spare != nil {
		if p := vm.cfg.Spare(); p != nil {
			return p, nil
		}
	}
	return vm.cfg.V8.Start(vm.cfg.Memory, vm.cfg.Young)
}

// nameChildFuncs numbers the functions that the child may call, and returns their names in order.
func (vm *VM) nameChildFuncs() (names []any) {
	c, funcs := vm.child, vm.listChildFuncs()
	for _, name := range slices.Sorted(maps.Keys(funcs)) {
		names, c.funcs = append(names, name), append(c.funcs, funcs[name])
	}
	c.freeIndex = slices.Index(names, any("$free"))
	c.heapIndex = slices.Index(names, any("$heap"))
	return names
}

// listChildFuncs returns what the child may call. A name with $ is not a property of __host.
func (vm *VM) listChildFuncs() map[string]Func {
	if vm.isSandbox() {
		return vm.listSandboxFuncs()
	}
	all := map[string]Func{
		"$resolve": vm.resolveForChild,
		"$read": func(a Args) (any, error) {
			m := vm.modules[a.Text(0)]
			if m.Wasm {
				return m.Source, nil
			}
			return string(m.Source), nil
		},
		"$heap": func(a Args) (any, error) {
			vm.noteHeap(a.Int(0), a.Int(1))
			return nil, nil
		},
		"$free": vm.freeForChild,
		"$route": func(a Args) (any, error) {
			return int(vm.route(Owner{a.Int(0), a.Int(1)})), nil
		},
	}
	maps.Copy(all, vm.cfg.Funcs)
	for name := range vm.cfg.PlainFuncs { // no argument counts as plain data
		all[name] = func(Args) (any, error) { return nil, nil }
	}
	for name, f := range vm.cfg.BorrowFuncs {
		all[name] = func(a Args) (any, error) { return callOnCopies(f, a), nil }
	}
	return all
}

func (vm *VM) freeForChild(a Args) (any, error) {
	for keys, i := a.List(0), 0; i < len(keys); i++ {
		vm.natives.open[uintptr(keys.Int(i))].Close()
	}
	return nil, nil
}

// resolveForChild returns the full name of each import of a module, or nil for a missing one.
func (vm *VM) resolveForChild(a Args) (any, error) {
	names := a.List(1)
	found := make([]any, len(names))
	for i := range names {
		if m := vm.cfg.Module(a.Text(0), names.Text(i)); m != nil {
			vm.modules[m.Name], found[i] = m, m.Name
		}
	}
	return found, nil
}

// callOnCopies serves a BorrowFunc that only reads. The child has its own twin of each other one.
func callOnCopies(f BorrowFunc, a Args) any {
	for i, v := range a {
		if text, ok := v.(string); ok {
			a[i] = Units{appendUnits(nil, text)[headSize:], true}
		}
	}
	return f(a)
}

// runInChild runs a step, or loads a module. A collection after that is not a part of its time.
func (vm *VM) runInChild(limit time.Duration, op int, values ...any) (result any, err error) {
	vm.beginStep(limit)
	result, err = vm.ask(op, values...)
	vm.endStep()
	if broken := vm.settleHeap(); broken != nil {
		return nil, broken
	}
	return result, err
}

// ask sends a frame, and serves the child's calls until it has answered.
func (vm *VM) ask(op int, values ...any) (result any, err error) {
	err = vm.guard(func() error {
		if vm.isSandbox() {
			defer vm.endOrder(vm.beginOrder(op))
		}
		if op == opStep && vm.child.ahead > 0 {
			vm.child.ahead--
		} else {
			vm.queue(op, values...)
		}
		for caller := vm.now; ; {
			op, a := vm.receive()
			if op != opEnd {
				vm.serveChild(op, a)
				continue
			}
			vm.now = caller // a Func that has asked goes on
			vm.noteHeap(a.Int(0), a.Int(1))
			result = a.Any(2)
			if a.Any(3) != nil {
				return &Exception{a.Text(3), a.Text(4)}
			}
			return nil
		}
	})
	return result, err
}

// serveChild calls a Func. a has the number of the call, the function, whether its caller is
// orphaned, its label, and the arguments.
func (vm *VM) serveChild(op int, a Args) {
	funcs, index := vm.child.funcs, a.Int(1)
	if index < 0 || index >= len(funcs) || vm.isSandbox() && !vm.child.mayCall(op, index, a) {
		panic(errMalformed)
	}
	vm.now.Owner, vm.now.label = vm.owner, a.Text(3)
	if a.Bool(2) {
		vm.now.Owner = nobody
	}
	vm.child.isUnanswered = op == opPost
	v, err := funcs[index](a.List(4))
	vm.poll() // a Call or a Check within the function may have broken the VM
	if n, ok := v.(*Native); ok && n == nil {
		v = nil
	} else if ok {
		vm.natives.count++
		vm.child.arriving = n
		vm.keepNative(n, uintptr(uint32(vm.natives.count)))
		vm.child.arriving = nil
	}
	switch {
	case op == opPost:
	case err != nil:
		vm.queue(opThrow, a.Number(0), vm.cfg.Failure(err), vm.isHalted)
	default:
		vm.queue(opReturn, a.Number(0), v)
	}
}

func (vm *VM) queue(op int, values ...any) {
	vm.child.out = vm.appendFrame(vm.child.out, op, values)
}

func (vm *VM) appendFrame(b []byte, op int, values []any) []byte {
	start := len(b)
	b = vm.appendList(append(b, 0, 0, 0, 0, byte(op)), tagList, values)
	little.PutUint32(b[start:], uint32(len(b)-start))
	return b
}

// receive sends the queued frames, and returns the child's next one.
func (vm *VM) receive() (op int, values Args) {
	c := vm.child
	for rest := c.out; len(rest) > 0; {
		rest = rest[vm.noteMoved(c.Write(rest)):]
	}
	if c.out = c.out[:0]; cap(c.out) > largeBuffer {
		c.out = nil
	}
	for charged := false; ; {
		have, size := c.in[c.taken:], headSize
		if len(have) >= headSize {
			if size = max(int(little.Uint32(have)), headSize); size > vm.findMaxFrame() {
				panic(ErrMemory)
			}
		}
		if size > largeBuffer && vm.isSandbox() && !charged {
			charged = true
			defer vm.Unreserve(size)
			vm.countOutside(size) // the budget may refuse it
		}
		if len(have) >= size {
			if c.taken += size; c.taken == len(c.in) && cap(c.in) > largeBuffer {
				c.in, c.taken = make([]byte, 0, smallBuffer), 0
			}
			d := decoder{natives: vm.natives.open, rest: have[headSize:size],
				room: vm.findMaxFrame()}
			list, _ := d.readValue(0).([]any)
			return int(have[headSize-1]), list
		}
		if c.taken > 0 {
			c.in, c.taken = append(c.in[:0], have...), 0
		}
		c.in = slices.Grow(c.in, size-len(c.in))
		c.in = c.in[:len(c.in)+vm.noteMoved(c.Read(c.in[len(c.in):cap(c.in)]))]
	}
}

// noteMoved checks the result of a read or a write, and the limits if nothing has moved.
func (vm *VM) noteMoved(n int, err error) int {
	c := vm.child
	switch {
	case errors.Is(err, process.ErrMemory):
		panic(ErrMemory)
	case errors.Is(err, process.ErrKilled):
		panic(ErrLost)
	case err != nil:
		panic(fmt.Errorf("%w: %w", ErrBroken, err))
	case n > 0:
		c.idleTicks, c.waitTicks = 0, 0
		vm.poll() // a child that sends a frame byte by byte reaches no Func
		return n
	}
	if now := c.ReadCPU(); now != c.lastCPU {
		c.lastCPU, c.idleTicks = now, 0
	}
	c.idleTicks++
	c.waitTicks++
	if c.idleTicks > int(stallTime/process.Tick) ||
		!vm.watch.isStepping() && c.waitTicks > int(orderTime/process.Tick) {
		panic(errStalled)
	}
	vm.checkLimits()
	vm.poll()
	if vm.isSandbox() {
		vm.reportChange()
	}
	return 0
}

// Post is Call without a result. A child gets it together with the next frame.
func (vm *VM) Post(export string, args ...any) {
	if vm.child != nil {
		vm.queue(opPost, export, args)
	} else {
		_, _ = vm.Call(export, args...) // if the VM breaks, its next use says so
	}
}

// IsLost reports whether the VM's process has ended, so that its next use will fail. It is safe for
// concurrent use.
func (vm *VM) IsLost() bool { return vm.child != nil && vm.child.Exited() }
