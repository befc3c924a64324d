package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"unsafe"

	lib "modernc.org/libquickjs"
)

// After an await, a stack of QuickJS ends with the function that has resumed. The error of a binding
// would thus name no line of its caller. As V8 does, this file adds the functions that await the
// running job. It follows the promises only when an error is made, so other code pays nothing.

const (
	maxAwaiters = 12
	maxPromises = 64 // they may form a cycle
)

// addAwaiters returns the engine's frames with those of the awaiting functions, if there are any.
// An exception may be pending, so it runs no JavaScript.
func (vm *VM) addAwaiters(frames value) (stack value, ok bool) {
	if vm.running == 0 {
		return stack, false
	}

	var awaiters []string
	promise, _ := findMarked(vm.running)
	for i := 0; i < maxPromises && len(awaiters) < maxAwaiters && pendingData(promise) != nil; i++ {
		var frame *lib.TJSStackFrame
		promise, frame = dependent(pendingData(promise))
		if frame != nil {
			awaiters = append(awaiters, vm.frameText(frame))
		}
	}
	if len(awaiters) == 0 {
		return stack, false
	}

	text := vm.text(frames)
	if !strings.HasPrefix(text, "    at ") || !strings.HasSuffix(text, "\n") { // the code's own
		return stack, false
	}
	stack = vm.toJS(text + strings.Join(awaiters, ""))
	return stack, stack.Ftag == lib.EJS_TAG_STRING
}

// dependent returns the first promise that a rejection of p would reach, or undefined. If that is
// the result of a function that awaits p, it also returns the function's frame.
func dependent(p *lib.TJSPromiseData) (value, *lib.TJSStackFrame) {
	onReject := &p.Fpromise_reactions[1]
	if onReject.Fnext == uintptr(unsafe.Pointer(onReject)) {
		return undefined, nil
	}

	reaction := at[lib.TJSPromiseReactionData](onReject.Fnext)
	if data := dataOf(reaction.Fhandler, lib.EJS_CLASS_ASYNC_FUNCTION_REJECT); data != 0 {
		state := at[lib.TJSAsyncFunctionState](data)
		return resolvedBy(state.Fresolving_funcs[0]), &state.Fframe
	}
	if data := dataOf(reaction.Fhandler, lib.EJS_CLASS_PROMISE_REJECT_FUNCTION); data != 0 {
		return at[lib.TJSPromiseFunctionData](data).Fpromise, nil // as in Promise.all
	}
	return resolvedBy(reaction.Fresolving_funcs[0]), nil
}

// The bit field has_debug of a function's bytecode. Without it, the record ends before Fdebug.
const (
	debugByte = unsafe.Offsetof(lib.TJSFunctionBytecode{}.Fjs_mode) + 2
	debugBit  = 1 << 2
)

// frameText returns the line of a suspended function in a stack, or "" if it has no position.
func (vm *VM) frameText(frame *lib.TJSStackFrame) string {
	data := dataOf(frame.Fcur_func, lib.EJS_CLASS_ASYNC_FUNCTION, lib.EJS_CLASS_BYTECODE_FUNCTION)
	if data == 0 || *at[uint8](data + debugByte)&debugBit == 0 {
		return ""
	}
	code := at[lib.TJSFunctionBytecode](data)
	if code.Fdebug.Fpc2line_buf == 0 {
		return ""
	}

	file := lib.XJS_AtomToString(vm.tls, vm.cx, code.Fdebug.Ffilename)
	defer vm.free(file)
	name := cmp.Or(vm.ownText(frame.Fcur_func, lib.EJS_ATOM_name), "<anonymous>")
	line, column := sourcePosition(bytesAt(code.Fdebug.Fpc2line_buf, int(code.Fdebug.Fpc2line_len)),
		int(frame.Fcur_pc-code.Fbyte_code_buf)-1)
	return fmt.Sprintf("    at async %s (%s:%d:%d)\n", name, vm.text(file), line, column)
}

// sourcePosition looks up an offset of bytecode in a function's table of positions. It is the
// engine's find_line_num, which is not exported.
func sourcePosition(table []byte, offset int) (line, column int) {
	unsigned := func() int {
		v, n := binary.Uvarint(table)
		table = table[max(n, 0):]
		return int(v)
	}
	signed := func() int {
		v := unsigned()
		return v>>1 ^ -(v & 1)
	}

	line = unsigned() + 1
	column = unsigned() + 1
	for pc := 0; len(table) > 0; {
		op := int(table[0]) - lib.MPC2LINE_OP_FIRST
		table = table[1:]
		var lines int
		if op < 0 {
			pc += unsigned()
			lines = signed()
		} else {
			pc += op / lib.MPC2LINE_RANGE
			lines = op%lib.MPC2LINE_RANGE - 1
		}
		if offset < pc {
			break
		}
		line += lines
		column += signed()
	}
	return line, column
}
