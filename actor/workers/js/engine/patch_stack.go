package engine

import (
	"slices"
	"strings"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// In V8 a stack begins with the error's name and message, and programs that parse one skip that
// line. QuickJS writes only the frames, and has no hook for it. But a class can have a method that
// defines the new properties of its objects, so that of errors gets one. Nothing else runs it.

// engineErrors are the names of the context's native_error_proto, in its order. The last but one
// is InternalError, which is a RangeError in V8.
var engineErrors = [...]string{"EvalError", "RangeError", "ReferenceError", "SyntaxError",
	"TypeError", "URIError", "RangeError", "AggregateError"}

// installStackHeads must run before any code, which could replace the global Error.
func (vm *VM) installStackHeads() {
	global := lib.XJS_GetGlobalObject(vm.tls, vm.cx)
	constructor := vm.property(global, "Error")
	vm.constructError = findCFunction(constructor)
	vm.free(constructor)
	vm.free(global)

	size := sizeOf[lib.TJSClassExoticMethods]()
	methods := vm.copyIn(make([]byte, size)) // it goes with the heap
	at[lib.TJSClassExoticMethods](methods).Fdefine_own_property = pointer(defineOnError)
	classes := at[lib.TJSRuntime](vm.rt).Fclass_array
	at[lib.TJSClass](classes + lib.EJS_CLASS_ERROR*sizeOf[lib.TJSClass]()).Fexotic = methods
}

// findCFunction returns the code of a built-in function, or 0 for any other value.
func findCFunction(v value) uintptr {
	if v.Ftag != lib.EJS_TAG_OBJECT {
		return 0
	}
	o := at[lib.TJSObject](address(v))
	if o.Fclass_id != lib.EJS_CLASS_C_FUNCTION {
		return 0
	}
	return (*struct{ realm, code uintptr })(unsafe.Pointer(&o.Fu)).code
}

// defineOnError defines a property that an error does not have yet.
func defineOnError(tls *libc.TLS, cx uintptr, err value, key lib.TJSAtom, v, getter, setter value,
	flags int32) int32 {
	if key == lib.EJS_ATOM_message && v.Ftag == lib.EJS_TAG_STRING && flags == thrownMessage {
		vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
		if message, ok := vm.addAdvice(v); ok {
			v = message
			defer vm.free(message)
		}
	}
	if key == lib.EJS_ATOM_stack && v.Ftag == lib.EJS_TAG_STRING {
		vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
		if stack, ok := vm.addAwaiters(v); ok {
			v = stack
			defer vm.free(stack)
		}
		if stack, ok := vm.addHead(err, v); ok {
			v = stack
			defer vm.free(stack)
		}
	}
	return lib.XJS_DefineProperty(tls, cx, err, key, v, getter, setter,
		flags|lib.MJS_PROP_NO_EXOTIC)
}

// addHead returns frames with a first line, if the engine has made err. An exception may be
// pending, so it runs no JavaScript. A constructed error is left to the runtime, which knows the
// name of a subclass.
func (vm *VM) addHead(err, frames value) (stack value, ok bool) {
	if vm.isConstructingError() {
		return stack, false
	}
	prototype := at[lib.TJSShape](at[lib.TJSObject](address(err)).Fshape).Fproto
	i := slices.IndexFunc(at[lib.TJSContext](vm.cx).Fnative_error_proto[:],
		func(p value) bool { return address(p) == prototype })
	if i < 0 {
		return stack, false
	}
	text := vm.text(frames)
	if !strings.HasPrefix(text, "    at ") {
		return stack, false
	}
	head := engineErrors[i]
	if message := vm.ownText(err, lib.EJS_ATOM_message); message != "" {
		head += ": " + message
	}
	stack = vm.toJS(head + "\n" + strings.TrimSuffix(text, "\n"))
	return stack, stack.Ftag == lib.EJS_TAG_STRING
}

// isConstructingError reports whether the running function is the constructor of an error.
func (vm *VM) isConstructingError() bool {
	frame := at[lib.TJSRuntime](vm.rt).Fcurrent_stack_frame
	return frame != 0 && findCFunction(at[lib.TJSStackFrame](frame).Fcur_func) == vm.constructError
}

// ownText returns an own property of an object if it is a string, without calling a getter.
func (vm *VM) ownText(object value, key lib.TJSAtom) (text string) {
	size := int(sizeOf[lib.TJSPropertyDescriptor]())
	p := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	if lib.XJS_GetOwnProperty(vm.tls, vm.cx, p, object, key) <= 0 {
		return ""
	}
	d := at[lib.TJSPropertyDescriptor](p)
	if d.Fvalue.Ftag == lib.EJS_TAG_STRING {
		text = vm.text(d.Fvalue)
	}
	vm.free(d.Fvalue)
	vm.free(d.Fgetter)
	vm.free(d.Fsetter)
	return text
}

func sizeOf[T any]() uintptr {
	var v T
	return unsafe.Sizeof(v)
}
