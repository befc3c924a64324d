package engine

import (
	"math"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// QuickJS has no hooks for promises. But a continuation can begin in only three ways: a call of
// then, of an async function, or of a method of an async generator. The engine reaches each through
// a pointer, which this file replaces. Each call returns a promise, which gets a mark of the
// context. Each job of the continuation leads back to that promise: see findMarked.
//
// This relies on the engine's structures. TestContinuationsKeepTheirContext notices if they change.

// markKey is a private symbol, so no code can see a mark. The engine uses it only for classes and
// their prototypes.
const markKey = lib.EJS_ATOM_Private_brand

// A mark is an array with these elements.
const (
	markInstance = iota
	markScope
	markStores
	markLabel // only if there is a label
)

// originals are the engine's functions that the hooks replace.
type originals struct {
	then      func(*libc.TLS, uintptr, value, int32, uintptr) value
	async     func(*libc.TLS, uintptr, value, value, int32, uintptr, int32) value
	generator func(*libc.TLS, uintptr, value, int32, uintptr, int32) value
}

// installHooks also adds getStores, setStores and loadModule to host.
func (vm *VM) installHooks(host value) {
	tls, cx := vm.tls, vm.cx
	vm.jobs = jobs{now: jobContext{stores: undefined}, mark: undefined, parked: map[int][]job{}}
	class := at[lib.TJSClass](at[lib.TJSRuntime](vm.rt).Fclass_array +
		lib.EJS_CLASS_ASYNC_FUNCTION*unsafe.Sizeof(lib.TJSClass{}))
	vm.original.async = replaceFunc(&class.Fcall, callAsync)
	vm.original.then = replaceFunc(vm.findMethod(lib.EJS_CLASS_PROMISE, "then"), callThen)
	for _, name := range []string{"next", "return", "throw"} { // one function serves all three
		vm.original.generator = replaceFunc(vm.findMethod(lib.EJS_CLASS_ASYNC_GENERATOR, name),
			callGenerator)
	}
	for name, f := range map[string]any{"getStores": getStores, "setStores": setStores,
		"loadModule": loadModule} {
		vm.withText(name, func(p uintptr) {
			lib.XJS_SetPropertyStr(tls, cx, host, p,
				lib.XJS_NewCFunction2(tls, cx, pointer(f), p, 1, lib.EJS_CFUNC_generic, 0))
		})
	}
	// These two are never freed, so that the engine need not make their shapes for each promise.
	vm.setMark(lib.XJS_NewObjectClass(tls, cx, lib.EJS_CLASS_PROMISE))
	lib.XJS_NewObjectClass(tls, cx, lib.EJS_CLASS_PROMISE)
}

func replaceFunc[F any](slot *uintptr, hook F) (original F) {
	original = *(*F)(unsafe.Pointer(slot))
	*slot = pointer(hook)
	return original
}

// findMethod returns where a method of a built-in class has the pointer to its function.
func (vm *VM) findMethod(class lib.TJSClassID, name string) *uintptr {
	prototype := lib.XJS_GetClassProto(vm.tls, vm.cx, class)
	defer vm.free(prototype)
	method := vm.property(prototype, name)
	defer vm.free(method) // the prototype keeps it
	native := member(&at[lib.TJSObject](uintptr(method.Fu.Fuint641)).Fu.Fcfunc)
	return (*uintptr)(unsafe.Pointer(&native.Fc_function))
}

// dataOf returns the engine's record of an object of one of the classes, or 0 for other values.
func dataOf(v value, classes ...uint16) uintptr {
	if v.Ftag == lib.EJS_TAG_OBJECT {
		o := at[lib.TJSObject](uintptr(v.Fu.Fuint641))
		for _, class := range classes {
			if o.Fclass_id == class {
				return o.Fu.Fopaque
			}
		}
	}
	return 0
}

// pendingData returns nil unless v is a pending promise.
func pendingData(v value) *lib.TJSPromiseData {
	p := at[lib.TJSPromiseData](dataOf(v, lib.EJS_CLASS_PROMISE))
	if p == nil || p.Fpromise_state != lib.EJS_PROMISE_PENDING {
		return nil
	}
	return p
}

func callThen(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	result := vm.original.then(tls, cx, this, argc, argv)
	// A settled promise has queued the job, which so gets the present context without a mark.
	if p := pendingData(this); p != nil && result.Ftag != lib.EJS_TAG_EXCEPTION {
		reaction := at[lib.TJSPromiseReactionData](p.Fpromise_reactions[0].Fprev)
		vm.setMark(resolvedBy(reaction.Fresolving_funcs[0]))
	}
	return result
}

func callAsync(tls *libc.TLS, cx uintptr, f, this value, argc int32, argv uintptr,
	flags int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	return vm.markIfPending(vm.original.async(tls, cx, f, this, argc, argv, flags))
}

func callGenerator(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr,
	method int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	return vm.markIfPending(vm.original.generator(tls, cx, this, argc, argv, method))
}

func (vm *VM) markIfPending(promise value) value {
	if pendingData(promise) != nil {
		vm.setMark(promise)
	}
	return promise
}

// resolvedBy returns the promise of a resolve function. If a subclass of Promise has wrapped that
// function, the wrapper stands for the promise. For other values it returns undefined.
func resolvedBy(resolve value) value {
	if p := dataOf(resolve, lib.EJS_CLASS_PROMISE_RESOLVE_FUNCTION); p != 0 {
		return at[lib.TJSPromiseFunctionData](p).Fpromise
	}
	if dataOf(resolve, lib.EJS_CLASS_BYTECODE_FUNCTION, lib.EJS_CLASS_BOUND_FUNCTION) != 0 {
		return resolve
	}
	return undefined
}

// reactionJob is a job that runs a handler of a promise. Other jobs have fewer arguments, or no
// boolean in that place.
type reactionJob struct {
	lib.TJSJobEntry
	resolve, _, handler, rejected, _ value // the blanks are reject and the result
}

// findMarked returns the object that may have the mark of a job, or undefined. awaits says that the
// job resumes a function, whose later jobs lead to the same object.
func findMarked(entry uintptr) (marked value, awaits bool) {
	job := at[reactionJob](entry)
	if job.Fargc != 5 || job.rejected.Ftag != lib.EJS_TAG_BOOL {
		return undefined, false
	}
	if job.resolve.Ftag != lib.EJS_TAG_UNDEFINED {
		return resolvedBy(job.resolve), false
	}
	if p := dataOf(job.handler, lib.EJS_CLASS_ASYNC_FUNCTION_RESOLVE,
		lib.EJS_CLASS_ASYNC_FUNCTION_REJECT); p != 0 {
		return resolvedBy(at[lib.TJSAsyncFunctionState](p).Fresolving_funcs[0]), true
	}
	closure := at[struct {
		lib.TJSCFunctionDataRecord
		generator value
	}](dataOf(job.handler, lib.EJS_CLASS_C_FUNCTION_DATA))
	if closure == nil || closure.Fdata_len != 1 {
		return undefined, false
	}
	g := at[lib.TJSAsyncGeneratorData](dataOf(closure.generator, lib.EJS_CLASS_ASYNC_GENERATOR))
	if g == nil || g.Fqueue.Fnext == uintptr(unsafe.Pointer(&g.Fqueue)) {
		return undefined, false
	}
	return at[lib.TJSAsyncGeneratorRequest](g.Fqueue.Fnext).Fpromise, true // its oldest call
}

// setMark marks an object with the present context.
func (vm *VM) setMark(object value) {
	if object.Ftag != lib.EJS_TAG_OBJECT {
		return
	}
	if vm.mark.Ftag != lib.EJS_TAG_OBJECT {
		elements := append(make([]value, 0, markLabel+1), number(float64(vm.now.Instance)),
			number(float64(vm.now.Scope)), vm.dup(vm.now.stores))
		if vm.now.label != "" {
			elements = append(elements, vm.toJS(vm.now.label))
		}
		vm.mark = vm.makeArray(elements...)
	}
	lib.XJS_DefinePropertyValue(vm.tls, vm.cx, object, markKey, vm.dup(vm.mark),
		lib.MJS_PROP_WRITABLE)
}

// readMark returns the context with which an object is marked. The object keeps its stores.
func (vm *VM) readMark(object value) (c jobContext, ok bool) {
	if object.Ftag != lib.EJS_TAG_OBJECT {
		return c, false
	}
	size := int(unsafe.Sizeof(lib.TJSPropertyDescriptor{}))
	p := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	if lib.XJS_GetOwnProperty(vm.tls, vm.cx, p, object, markKey) <= 0 {
		return c, false
	}
	mark := at[lib.TJSPropertyDescriptor](p).Fvalue
	vm.free(mark)
	if mark.Ftag != lib.EJS_TAG_OBJECT {
		return c, false
	}
	array := member(&at[lib.TJSObject](uintptr(mark.Fu.Fuint641)).Fu.Farray)
	elements := unsafe.Slice(at[value](array.Fu.Fvalues), array.Fcount)
	label := ""
	if len(elements) > markLabel {
		label = vm.text(elements[markLabel])
	}
	return jobContext{Owner{toInt(elements[markInstance]), toInt(elements[markScope])},
		elements[markStores], label}, true
}

func toInt(v value) int {
	if v.Ftag == lib.EJS_TAG_INT {
		return int(int32(v.Fu.Fuint641))
	}
	return int(math.Float64frombits(v.Fu.Fuint641))
}

func (vm *VM) dup(v value) value {
	if v.Ftag < 0 { // others are not counted
		*references(address(v))++
	}
	return v
}

// getStores returns the value that setStores has set in this context, or undefined.
func getStores(tls *libc.TLS, cx uintptr, _ value, _ int32, _ uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	return vm.dup(vm.now.stores)
}

func setStores(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	stores := *at[value](argv) // the engine pads the arguments
	vm.switchContext(jobContext{vm.now.Owner, stores, vm.now.label})
	return undefined
}

// member returns a member of a union, which the translation from C declares as an empty array.
func member[T any](of *[0]T) *T { return (*T)(unsafe.Pointer(of)) }
