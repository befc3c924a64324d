package engine

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// cFunction is the code of a built-in function.
type cFunction = func(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value

// builtin is a built-in function whose code can be replaced. The function object stays, so
// JavaScript cannot tell the difference, and pays for no wrapper.
type builtin struct {
	code     *cFunction // within the function object
	original cFunction
}

// newBuiltin keeps the reference to f.
func newBuiltin(f value) builtin {
	code := &(*struct {
		realm uintptr
		code  cFunction
	})(unsafe.Pointer(&at[lib.TJSObject](address(f)).Fu)).code
	return builtin{code, *code}
}

// redirect replaces the code. f must be declared at the top level, or be the original.
func (b builtin) redirect(f cFunction) { *(*uintptr)(unsafe.Pointer(b.code)) = pointer(f) }

// magicFunction is the code of a built-in function that shares it with others, and gets a number
// that tells them apart.
type magicFunction = func(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr,
	magic int32) value

func (b builtin) redirectMagic(f magicFunction) { *(*uintptr)(unsafe.Pointer(b.code)) = pointer(f) }

func (b builtin) originalMagic() magicFunction {
	return *(*magicFunction)(unsafe.Pointer(&b.original))
}

// runningBuiltin returns the built-in function that the engine is calling, with its current code.
func (vm *VM) runningBuiltin() builtin {
	frame := at[lib.TJSStackFrame](at[lib.TJSRuntime](vm.rt).Fcurrent_stack_frame)
	return newBuiltin(frame.Fcur_func)
}
