package engine

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"

	"github.com/ringfence/ringfence/actor/workers/js/internal/process"
	v8 "github.com/ringfence/ringfence/actor/workers/js/internal/v8"
)

// Func is a Go function that JavaScript calls. Its error is thrown.
type Func func(Args) (any, error)

// Config configures a VM.
type Config struct {
	Memory int // bytes
	// Funcs become the properties of the global object __host.
	Funcs map[string]Func
	// PlainFuncs are Funcs whose arguments are plain data: null, [Undefined], booleans, numbers,
	// text, a [Date], and an [Array] without holes or an [Object] of these, none of which occurs
	// twice. For any other argument they are not called, and give undefined. Plain data crosses
	// into JavaScript anywhere. As a BorrowFunc, they must not keep their arguments or enter the
	// VM, because the text may be in the engine's memory.
	PlainFuncs map[string]Func
	// BorrowFuncs become properties of __host too.
	BorrowFuncs map[string]BorrowFunc
	// Module finds the module that another one, named from, imports. It returns nil if there is
	// none.
	Module func(from, name string) *Module
	// Failure returns the arguments of the export "failure", which makes the exception for the
	// error of a Func.
	Failure func(error) []any
	// Stopped, unless it is nil, is asked now and then during a step. If it says so, the VM breaks.
	Stopped func() bool
	// Overtime, unless it is nil, is asked while a step is past its limit of time. The step goes on
	// as long as it says so.
	Overtime func() bool
	// Resized, unless it is nil, gets the result of Used whenever that has changed by 256 KiB, and
	// 0 from Close. It must not run JavaScript. Except in Close, it may panic with ErrMemory.
	Resized func(used int)
	// Matching is asked whether the stack of a regular expression may grow to so many bytes outside
	// the heap, and may wait. It gets 0 when that match ends. If it is nil or refuses, the match
	// throws.
	Matching func(bytes int) bool
	// Route decides on a continuation that becomes ready in a step of another instance. It must not
	// enter the VM. If it is nil, all are adopted.
	Route func(Owner) Route
	// LastMatch gives QuickJS the legacy properties of RegExp, such as $1. They ignore the matches
	// of modules whose names begin as that of the main module does, up to its colon.
	LastMatch bool

	// Sandbox, unless it is nil, returns the child process that runs the VM on QuickJS. It must
	// have passed Prepare. Its PlainFuncs and BorrowFuncs are its own. Occupied applies too.
	Sandbox func() (*process.Child, error)

	// V8, unless it is nil, runs the VM in a child process. The rest applies only to that.
	V8 *v8.Node
	// Spare, unless it is nil, may return a child that was started with the same Memory and Young.
	Spare func() *process.Child
	// Young is how many bytes the child may keep for its youngest objects, besides its heap.
	Young int
	// Occupied, unless it is nil, gets the bytes that the child needs besides its heap whenever
	// they have changed, and 0 from Close.
	Occupied func(overhead int)
	// Crowded, unless it is nil, says whether garbage must go before Resized gets a larger size.
	Crowded func(used int) bool
}

// Errors after which a VM is broken. Every later call fails with the same.
var (
	ErrBroken = errors.New("the isolate is broken")
	ErrMemory = fmt.Errorf("%w: it has exceeded its memory limit", ErrBroken)
	ErrTime   = fmt.Errorf("%w: a step has exceeded its time limit", ErrBroken)
	ErrLost   = fmt.Errorf("%w: its process was killed", ErrBroken) // from outside
	errClosed = fmt.Errorf("%w: it is closed", ErrBroken)
)

// Exception is what JavaScript has thrown and not caught.
type Exception struct{ Text, Stack string }

func (e *Exception) Error() string { return e.Text }

// VM is one engine with its heap. It is not safe for concurrent use, but may change goroutines.
type VM struct {
	cfg    Config
	child  *child    // nil if the engine is in this process
	tls    *libc.TLS // nil if it is in a child
	rt, cx uintptr
	id     uintptr // its place in vms
	broken error
	closed bool
	served bool  // the node enforces its limit of time: see Serve
	deep   bool  // see TakeDeep
	hints  []any // see SetHints

	mem       heap
	stack     largeStack
	reported  int         // to Config.Resized
	overhead  int         // as reported to Config.Occupied
	collectAt lib.Tsize_t // the size of the heap at which the engine collects garbage
	copied    int         // bytes of the value that is crossing into Go
	watch     stopwatch
	natives   natives
	shapes    knownShapes
	locator   initializerLocator
	regexps   regexps
	dates     dates
	sorts     sorts

	comparisons comparisons

	funcs    []Func // Config.Funcs, and then Config.PlainFuncs
	mainName string
	borrows  []BorrowFunc     // Config.BorrowFuncs
	main     value            // the namespace of the module whose exports Call calls
	exports  map[string]value // those that were called
	modules  map[string]*Module
	rejected []value // promises that nobody handles yet
	handled  []value // promises that got a handler after they were reported
	jobs

	length      lib.TJSAtom
	arrayBuffer lib.TJSClassID

	constructError uintptr // the code of the constructors of errors
}

// vms lets a callback find its VM, because the engine must keep no pointer into Go's heap.
var vms struct {
	sync.Mutex
	all [4096]*VM // an element changes only while its VM does not run

	closedOperations int // see CountOperations
}

// New returns a VM that has run the module main. Its exports are what Call calls. It must export
// failure (see Config.Failure); unhandled, which gets a rejected promise and its reason; and
// handledLate, which gets that promise again if a handler is added later.
func New(cfg Config, main *Module) (*VM, error) {
	vm := new(VM)
	err := vm.open(cfg, main.Name, func() (err error) {
		if vm.cfg.V8 != nil || vm.cfg.Sandbox != nil {
			return vm.startChild(main)
		}
		vm.start()
		vm.main, err = vm.evaluate(main)
		return err
	})
	if err != nil {
		return nil, err
	}
	return vm, nil
}

// open makes a zero VM usable, and calls begin. After an error the VM is closed.
func (vm *VM) open(cfg Config, mainName string, begin func() error) error {
	vm.cfg = cfg
	vm.mainName = mainName
	vm.exports = map[string]value{}
	vm.modules = map[string]*Module{}
	if !vm.register() {
		return fmt.Errorf("cannot make an isolate: this process has %d already", len(vms.all))
	}

	err := vm.guard(begin)
	if err != nil {
		vm.Close()
	}
	return err
}

func (vm *VM) register() bool {
	vms.Lock()
	defer vms.Unlock()
	for i, other := range &vms.all {
		if other == nil {
			vms.all[i], vm.id = vm, uintptr(i)
			return true
		}
	}
	return false
}

func (vm *VM) start() {
	vm.startEngine()
	vm.applyConfig()
}

// startEngine does the part of the start that is the same for all Workers.
func (vm *VM) startEngine() {
	useUTC()
	vm.tls = libc.NewTLS()
	tls := vm.tls
	vm.rt = vm.newRuntime()
	lib.XJS_SetInterruptHandler(tls, vm.rt, pointer(interrupt), vm.id)
	lib.XJS_SetModuleLoaderFunc(tls, vm.rt, pointer(resolve), pointer(load), vm.id)
	lib.XJS_SetHostPromiseRejectionTracker(tls, vm.rt, pointer(track), vm.id)
	vm.cx = lib.XJS_NewContext(tls, vm.rt)
	lib.XJS_SetContextOpaque(tls, vm.cx, vm.id)
	vm.withText("length", func(p uintptr) { vm.length = lib.XJS_NewAtom(tls, vm.cx, p) })
	vm.arrayBuffer = lib.XJS_GetClassID(tls, vm.toJS([]byte{}))
	vm.installStackHeads()
	vm.installRegExps()
	vm.installDateParser()
	vm.installSorts()
	vm.installComparisons()
}

// applyConfig must run before any code.
func (vm *VM) applyConfig() {
	tls := vm.tls
	if vm.cfg.LastMatch {
		vm.installLastMatch()
	}

	host := lib.XJS_NewObject(tls, vm.cx)
	vm.installHooks(host)
	vm.installBorrowFuncs(host)
	vm.installReflection(host)
	for _, funcs := range []map[string]Func{vm.cfg.Funcs, vm.cfg.PlainFuncs} {
		for name, f := range funcs {
			vm.withText(name, func(p uintptr) {
				lib.XJS_SetPropertyStr(tls, vm.cx, host, p, lib.XJS_NewCFunction2(tls, vm.cx,
					pointer(callFunc), p, 0, lib.EJS_CFUNC_generic_magic, int32(len(vm.funcs))))
			})
			vm.funcs = append(vm.funcs, f)
		}
	}
	vm.withText("__host", func(p uintptr) {
		lib.XJS_SetPropertyStr(tls, vm.cx, lib.XJS_GetGlobalObject(tls, vm.cx), p, host)
	})
}

// guard turns a panic or a fault within the engine into an error.
func (vm *VM) guard(fn func() error) (err error) {
	if vm.broken != nil {
		return vm.broken
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		if err, _ = p.(error); !errors.Is(err, ErrBroken) {
			err = fmt.Errorf("%w: %v\n%s", ErrBroken, p, debug.Stack())
		}
		vm.broken = err
		vm.freeStack()
	}()
	return fn()
}

// Call calls an export of the main module. A Func may use it. The error is an *Exception, or the VM
// is broken.
func (vm *VM) Call(export string, args ...any) (result any, err error) {
	if vm.child != nil {
		return vm.ask(opCall, export, args)
	}
	err = vm.guard(func() error {
		v := vm.call(export, args)
		if v.Ftag == lib.EJS_TAG_EXCEPTION {
			return vm.exception()
		}
		result = vm.toGo(v, 0)
		vm.free(v)
		return nil
	})
	return result, err
}

// Step is Call, followed by all promise jobs. If their CPU time exceeds limit, the VM breaks.
func (vm *VM) Step(limit time.Duration, export string, args ...any) error {
	if vm.child != nil {
		defer func() { vm.isHalted = false }()
		_, err := vm.runInChild(limit, opStep, vm.listStep(export, args)...)
		return err
	}
	vm.beginStep(limit)
	defer vm.endStep()
	return vm.guard(func() error {
		vm.orphans = 0
		defer func() { vm.isHalted = false }()
		vm.resetContext()
		var err error
		if v := vm.call(export, args); v.Ftag == lib.EJS_TAG_EXCEPTION {
			err = vm.exception()
		} else {
			vm.free(v)
		}
		return errors.Join(err, vm.runJobs())
	})
}

func (vm *VM) call(export string, args []any) value {
	var room [12]value // on the stack; more arguments cost an allocation
	values := room[:0]
	for _, a := range args {
		values = append(values, vm.toJS(a))
	}
	return vm.callWith(export, values...)
}

// callWith frees args.
func (vm *VM) callWith(export string, args ...value) value {
	f, ok := vm.exports[export]
	if !ok {
		f = vm.property(vm.main, export)
		vm.exports[export] = f
	}
	size := valueSize * max(len(args), 1)
	argv := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	for i, a := range args {
		*at[value](argv + uintptr(i*valueSize)) = a
	}
	v := lib.XJS_Call(vm.tls, vm.cx, f, undefined, int32(len(args)), argv)
	for _, a := range args {
		vm.free(a)
	}
	return v
}

// runJobs runs promise jobs until there are none, and reports the rejections that nobody has
// handled by then. It returns the first exception that a job has let out.
func (vm *VM) runJobs() (err error) {
	for {
		n := vm.runJob()
		if n == 0 && len(vm.rejected)+len(vm.handled) == 0 {
			return err
		}
		if n == 0 {
			v := vm.reportPromise()
			vm.free(v)
			if v.Ftag == lib.EJS_TAG_EXCEPTION {
				n = -1
			}
		}
		if n < 0 {
			e := vm.exception()
			if err == nil {
				err = e
			}
		}
	}
}

// reportPromise passes the next promise of handled or rejected to the main module.
func (vm *VM) reportPromise() value {
	if len(vm.handled) > 0 {
		promise := vm.handled[0]
		vm.handled = vm.handled[1:]
		return vm.callWith("handledLate", promise)
	}
	promise := vm.rejected[0]
	vm.rejected = vm.rejected[1:]
	return vm.callWith("unhandled", promise, lib.XJS_PromiseResult(vm.tls, vm.cx, promise))
}

// track is the engine's callback for a promise that is rejected without a handler, or gets one
// later.
func track(tls *libc.TLS, cx uintptr, promise, _ value, handled int32, id uintptr) {
	vm := vms.all[id]
	if handled == 0 {
		vm.rejected = append(vm.rejected, lib.XDupValue(tls, cx, promise))
		return
	}
	for i := len(vm.rejected) - 1; i >= 0; i-- {
		if vm.rejected[i].Fu.Fuint641 == promise.Fu.Fuint641 {
			vm.free(vm.rejected[i])
			vm.rejected = append(vm.rejected[:i], vm.rejected[i+1:]...)
			return
		}
	}
	vm.handled = append(vm.handled, lib.XDupValue(tls, cx, promise))
}

// callFunc is the engine's callback for a property of __host.
func callFunc(tls *libc.TLS, cx uintptr, _ value, argc int32, argv uintptr, index int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	args := make(Args, argc)
	for i := range args {
		v, ok := *at[value](argv + uintptr(i*valueSize)), true
		if int(index) < len(vm.cfg.Funcs) {
			args[i] = vm.toGo(v, 0)
		} else if args[i], ok = vm.plain(v); !ok {
			return undefined
		}
	}
	v, err := vm.funcs[index](args)
	vm.poll() // a Call or a Check within the function may have broken the VM
	if err == nil {
		return vm.toJS(v)
	}
	e := vm.call("failure", vm.cfg.Failure(err))
	if e.Ftag == lib.EJS_TAG_EXCEPTION { // the stack is full
		return e
	}
	e = lib.XJS_Throw(tls, cx, e)
	if vm.isHalted {
		lib.XJS_SetUncatchableException(tls, cx, 1)
	}
	return e
}

// exception takes the engine's pending exception.
func (vm *VM) exception() error {
	e := lib.XJS_GetException(vm.tls, vm.cx)
	defer vm.free(e)
	return vm.describe(e)
}

func (vm *VM) describe(thrown value) *Exception {
	e := &Exception{Text: vm.text(thrown)}
	if thrown.Ftag == lib.EJS_TAG_OBJECT {
		stack := vm.property(thrown, "stack")
		e.Stack, _ = vm.toGo(stack, 0).(string)
		vm.free(stack)
	}
	return e
}

// Used returns how many bytes the engine has allocated. V8 does not count its youngest objects.
func (vm *VM) Used() int { return vm.mem.used }

// Collect frees cycles of garbage, and returns free memory to the system.
func (vm *VM) Collect() error {
	return vm.guard(func() error {
		if vm.child != nil {
			defer vm.reportChange()
			return vm.collectChild()
		}
		lib.XJS_RunGC(vm.tls, vm.rt)
		vm.trimHeap()
		return nil
	})
}

// Close frees all memory. It runs no code of the engine.
func (vm *VM) Close() {
	if vm.closed {
		return
	}
	vm.closed = true
	if vm.broken == nil {
		vm.broken = errClosed
	}
	vms.Lock()
	vms.closedOperations += vm.operations()
	vms.all[vm.id] = nil // first, because the watchdog writes to the engine's memory
	vms.Unlock()
	vm.freeNatives()
	_ = vm.mem.Close() // it only unmaps what it has mapped
	if vm.child != nil {
		vm.child.Close()
	} else if vm.tls != nil {
		vm.tls.Close()
	}
	vm.tls, vm.mem = nil, heap{}
	vm.reportSize()
}
