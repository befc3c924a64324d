package engine

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// Module is an ES module. It keeps its compiled form, so that only the first VM parses it. Several
// VMs may use it at once.
type Module struct {
	Name   string // unique in a VM; stacks show it
	Source []byte
	Wasm   bool // Source is WebAssembly, which is the default export. Only V8 has that

	compiled       atomic.Pointer[[]byte]
	hasLargeRegExp atomic.Bool // set before compiled
	hasBigInt      atomic.Bool // likewise
	preparation    []byte      // see makePreparation
}

// Import runs a module, and then calls an export of the main module with its namespace. If that
// takes more CPU time than limit, the VM breaks.
func (vm *VM) Import(limit time.Duration, m *Module, export string) (result any, err error) {
	if vm.child != nil {
		if vm.isSandbox() {
			return vm.runInChild(limit, opImport, m.Name, export, m.Source)
		}
		vm.modules[m.Name] = m
		return vm.runInChild(limit, opImport, m.Name, export)
	}
	vm.beginStep(limit)
	defer vm.endStep()
	err = vm.guard(func() error {
		namespace, err := vm.evaluate(m)
		if err != nil {
			return err
		}
		v := vm.callWith(export, namespace)
		if v.Ftag == lib.EJS_TAG_EXCEPTION {
			return vm.exception()
		}
		result = vm.toGo(v, 0)
		vm.free(v)
		return vm.runJobs()
	})
	return result, err
}

// evaluate runs a module with all that it imports, and returns its namespace.
func (vm *VM) evaluate(m *Module) (value, error) {
	v, err := vm.link(m)
	if err != nil {
		return undefined, err
	}
	return vm.runLinked(v)
}

// link reads a module with all that it imports, and runs nothing.
func (vm *VM) link(m *Module) (value, error) {
	v := vm.compile(m)
	if v.Ftag == lib.EJS_TAG_EXCEPTION || lib.XJS_ResolveModule(vm.tls, vm.cx, v) < 0 {
		return undefined, vm.exception()
	}
	return v, nil
}

func (vm *VM) runLinked(v value) (value, error) {
	tls, cx := vm.tls, vm.cx
	promise := lib.XJS_EvalFunction(tls, cx, v)
	if promise.Ftag == lib.EJS_TAG_EXCEPTION {
		return undefined, vm.exception()
	}
	defer vm.free(promise)
	for lib.XJS_PromiseState(tls, cx, promise) == lib.EJS_PROMISE_PENDING {
		if n := vm.runJob(); n < 0 {
			return undefined, vm.exception()
		} else if n == 0 {
			return undefined, &Exception{Text: "Error: a top-level await of the module never ends"}
		}
	}
	if lib.XJS_PromiseState(tls, cx, promise) == lib.EJS_PROMISE_REJECTED {
		reason := lib.XJS_PromiseResult(tls, cx, promise)
		defer vm.free(reason)
		return undefined, vm.describe(reason)
	}
	return lib.XJS_GetModuleNamespace(tls, cx, uintptr(v.Fu.Fuint641)), nil
}

func (vm *VM) compile(m *Module) value {
	v := vm.readOrParse(m)
	if v.Ftag != lib.EJS_TAG_EXCEPTION && !vm.isRuntime([]byte(m.Name)) {
		vm.prepareDetours(v, m.hasBigInt.Load())
	}
	return v
}

// isRuntime reports whether a module's name begins like the main module's, up to its colon.
func (vm *VM) isRuntime(name []byte) bool {
	scheme := vm.mainName[:strings.IndexByte(vm.mainName, ':')+1]
	return scheme != "" && bytes.HasPrefix(name, []byte(scheme))
}

func (vm *VM) readOrParse(m *Module) (v value) {
	tls, cx := vm.tls, vm.cx
	if code := m.compiled.Load(); code != nil {
		if m.hasLargeRegExp.Load() {
			vm.watchMatches()
		}
		p := vm.copyIn(*code)
		defer vm.release(p)
		return lib.XJS_ReadObject(tls, cx, p, lib.Tsize_t(len(*code)), lib.MJS_READ_OBJ_BYTECODE)
	}
	largeLiterals := vm.regexps.largeLiterals
	source := vm.copyIn(m.Source)
	defer vm.release(source)
	vm.withText(m.Name, func(name uintptr) {
		vm.locator = initializerLocator{cx: cx}
		defer func() { vm.locator = initializerLocator{} }()
		v = lib.XJS_Eval(tls, cx, source, lib.Tsize_t(len(m.Source)), name,
			lib.MJS_EVAL_TYPE_MODULE|lib.MJS_EVAL_FLAG_COMPILE_ONLY)
	})
	if v.Ftag == lib.EJS_TAG_EXCEPTION {
		return v
	}
	m.hasLargeRegExp.Store(vm.regexps.largeLiterals > largeLiterals)
	if !vm.isRuntime([]byte(m.Name)) {
		m.hasBigInt.Store(vm.addDetours(v))
	}
	size := tls.Alloc(8)
	defer tls.Free(8)
	if p := lib.XJS_WriteObject(tls, cx, size, v, lib.MJS_WRITE_OBJ_BYTECODE); p != 0 {
		code := bytes.Clone(bytesAt(p, int(*at[lib.Tsize_t](size))))
		m.compiled.Store(&code)
		lib.Xjs_free(tls, cx, p)
	}
	return v
}

// resolve is the engine's callback for the name of an imported module.
func resolve(tls *libc.TLS, cx, from, name, id uintptr) (resolved uintptr) {
	vm, wanted := vms.all[id], libc.GoString(name)
	m := vm.cfg.Module(libc.GoString(from), wanted)
	if m == nil {
		vm.withText("%s", func(format uintptr) {
			vm.withText(fmt.Sprintf("No such module %q.", wanted), func(text uintptr) {
				va := tls.Alloc(16)
				defer tls.Free(16)
				lib.XJS_ThrowReferenceError(tls, cx, format, libc.VaList(va, text))
			})
		})
		return 0
	}
	vm.modules[m.Name] = m
	vm.withText(m.Name, func(p uintptr) { resolved = lib.Xjs_strdup(tls, cx, p) })
	return resolved
}

// load is the engine's callback for a module that it does not have yet.
func load(_ *libc.TLS, _, name, id uintptr) uintptr {
	vm := vms.all[id]
	v := vm.compile(vm.modules[libc.GoString(name)])
	if v.Ftag == lib.EJS_TAG_EXCEPTION {
		return 0
	}
	vm.free(v) // the context keeps the module
	return uintptr(v.Fu.Fuint641)
}
