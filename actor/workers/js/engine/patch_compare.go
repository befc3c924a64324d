package engine

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// QuickJS ignores the signs when it compares a negative BigInt with a negative float of another
// magnitude, so -5n < -0.5 is false. JavaScript cannot replace an operator, so each <, <=, > and >=
// of a program gets a detour through compare when it is compiled. Unlike a change to the source,
// that reaches stored versions and eval, and keeps the text of functions and the columns in stacks.
//
// A detour is closed, and costs one jump, until its VM makes a BigInt.
//
// Delete this file and patch_bytecode.go once TestEngineStillNeedsTheDetour fails.

// comparisons is a VM's state for the detours.
type comparisons struct {
	eval   evalFunction
	makers []builtin // the functions that make a BigInt without being given one
	isOpen bool
}

type evalFunction = func(tls *libc.TLS, cx uintptr, this value, source uintptr, size lib.Tsize_t,
	name uintptr, flags, scope int32) value

//go:linkname toPrimitive modernc.org/libquickjs._JS_ToPrimitiveFree
func toPrimitive(tls *libc.TLS, cx uintptr, v value, hint int32) value

// relate replaces the two values below top with the result of an operator.
//
//go:linkname relate modernc.org/libquickjs._js_relational_slow
func relate(tls *libc.TLS, cx, top uintptr, op lib.TOPCodeEnum) int32

//go:linkname runScript modernc.org/libquickjs._JS_EvalFunctionInternal
func runScript(tls *libc.TLS, cx uintptr, script, this value, variables, frame uintptr) value

// compareKey is the property of Boolean.prototype that holds compare. It is a private name, which
// programs cannot see, and has the same number in every VM.
const compareKey = lib.EJS_ATOM_Private_brand

// installComparisons must run before any code, which could replace the built-in functions.
func (vm *VM) installComparisons() {
	tls, cx, c := vm.tls, vm.cx, &vm.comparisons
	booleans := lib.XJS_GetClassProto(tls, cx, lib.EJS_CLASS_BOOLEAN)
	defer vm.free(booleans)
	lib.XJS_DefinePropertyValue(tls, cx, booleans, compareKey,
		lib.XJS_NewCFunction2(tls, cx, pointer(compare), 0, 3, lib.EJS_CFUNC_generic, 0), 0)

	*(*uintptr)(unsafe.Pointer(&c.eval)) = at[lib.TJSContext](cx).Feval_internal
	at[lib.TJSContext](cx).Feval_internal = pointer(evalWithDetours)

	global := lib.XJS_GetGlobalObject(tls, cx)
	defer vm.free(global)
	views := lib.XJS_GetClassProto(tls, cx, lib.EJS_CLASS_DATAVIEW)
	defer vm.free(views)
	bigInt := vm.property(global, "BigInt")
	for _, f := range []value{bigInt, vm.property(bigInt, "asIntN"), vm.property(bigInt, "asUintN"),
		vm.property(global, "BigInt64Array"), vm.property(global, "BigUint64Array"),
		vm.property(views, "getBigInt64"), vm.property(views, "getBigUint64")} {
		maker := newBuiltin(f)
		if f == bigInt {
			maker.redirect(makeFirstBigInt)
		} else {
			maker.redirectMagic(makeFirstBigIntMagic)
		}
		c.makers = append(c.makers, maker)
	}
}

func makeFirstBigInt(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	vm.openDetours()
	return vm.runningBuiltin().original(tls, cx, this, argc, argv)
}

func makeFirstBigIntMagic(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr,
	magic int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	vm.openDetours()
	return vm.runningBuiltin().originalMagic()(tls, cx, this, argc, argv, magic)
}

// A closed detour begins with a jump to the operator, which follows it.
var (
	pushCompare = binary.NativeEndian.AppendUint32([]byte{lib.EOP_push_true, lib.EOP_get_field},
		compareKey)

	// skipUnlessNegative keeps loops over arrays fast. It would call an object's valueOf once more,
	// so it is only for a second operand that is a length.
	skipUnlessNegative = []byte{lib.EOP_dup, lib.EOP_push_0, lib.EOP_lt, lib.EOP_if_false8, 13}
)

// detourStack is how many values a detour adds to the stack.
const detourStack = 2

// detour returns the closed detour for an operator that follows the instruction previous.
func detour(previous, op byte) []byte {
	code := slices.Concat(pushCompare,
		[]byte{lib.EOP_rot3r, lib.EOP_push_i8, op - lib.EOP_lt, lib.EOP_call3, lib.EOP_goto8, 2})
	if previous == lib.EOP_get_length {
		code = slices.Concat(skipUnlessNegative, code)
	}
	return slices.Concat([]byte{lib.EOP_goto8, byte(len(code) + 1)}, code)
}

// openDetours opens all detours, and those of code that is loaded later. No instruction moves, so
// functions that are running or suspended can continue.
func (vm *VM) openDetours() {
	c := &vm.comparisons
	if c.isOpen {
		return
	}
	c.isOpen = true

	for _, maker := range c.makers {
		maker.redirect(maker.original)
	}
	for f := range vm.allFunctions {
		f.openDetours()
	}
}

func (f function) openDetours() {
	code := f.code()
	for offset, in := range instructions(code) {
		if in[0] == lib.EOP_goto8 &&
			bytes.HasPrefix(bytes.TrimPrefix(code[offset+2:], skipUnlessNegative), pushCompare) {
			in[0], in[1] = lib.EOP_nop, lib.EOP_nop
		}
	}
}

// addDetours adds closed detours to code that was just compiled, and reports whether that code has
// a BigInt literal.
func (vm *VM) addDetours(compiled value) (hasBigInt bool) {
	for _, f := range functionsOf(compiled) {
		hasBigInt = hasBigInt || f.hasBigInt()
		detours := planDetours(f.code())
		if len(detours) > 0 && f.Fstack_size <= math.MaxUint16-detourStack {
			vm.insert(f, detours)
			f.Fstack_size += detourStack
		}
	}
	return hasBigInt
}

// prepareDetours opens the detours of code that is about to run, if it can meet a BigInt.
func (vm *VM) prepareDetours(compiled value, hasBigInt bool) {
	if vm.comparisons.isOpen {
		for _, f := range functionsOf(compiled) {
			f.openDetours()
		}
	} else if hasBigInt {
		vm.openDetours()
	}
}

func (f function) hasBigInt() bool {
	for _, in := range instructions(f.code()) {
		if in[0] == lib.EOP_push_bigint_i32 {
			return true
		}
	}
	return slices.ContainsFunc(f.constants(), isBigInt)
}

// planDetours returns the detours by the offsets of their operators. The engine is right if the
// second operand is a 32-bit integer or a text, so an operator with such a constant needs none.
func planDetours(code []byte) map[int][]byte {
	isTarget := make([]bool, len(code)+1)
	for offset, in := range instructions(code) {
		if operand, distance := jumpOf(in); operand != 0 {
			isTarget[offset+operand+distance] = true
		}
	}

	detours := map[int][]byte{}
	var previous byte
	for offset, in := range instructions(code) {
		if isTarget[offset] {
			previous = lib.EOP_nop // the operand may come from elsewhere
		}
		isConstant := previous >= lib.EOP_push_minus1 && previous <= lib.EOP_push_i16 ||
			previous == lib.EOP_push_i32 || previous == lib.EOP_push_atom_value
		if op := in[0]; op >= lib.EOP_lt && op <= lib.EOP_gte && !isConstant {
			detours[offset] = detour(previous, op)
		}
		previous = in[0]
	}
	return detours
}

// evalWithDetours is behind eval and Function, and also compiles modules.
func evalWithDetours(tls *libc.TLS, cx uintptr, this value, source uintptr, size lib.Tsize_t,
	name uintptr, flags, scope int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	script := vm.comparisons.eval(tls, cx, this, source, size, name,
		flags|lib.MJS_EVAL_FLAG_COMPILE_ONLY, scope)
	if flags&lib.MJS_EVAL_FLAG_COMPILE_ONLY != 0 || script.Ftag == lib.EJS_TAG_EXCEPTION {
		return script
	}
	vm.prepareDetours(script, vm.addDetours(script))

	if flags&lib.MJS_EVAL_TYPE_MASK != lib.MJS_EVAL_TYPE_DIRECT {
		return runScript(tls, cx, script, this, 0, 0)
	}
	frame := at[lib.TJSRuntime](vm.rt).Fcurrent_stack_frame
	caller := at[lib.TJSObject](address(at[lib.TJSStackFrame](frame).Fcur_func))
	closure := (*struct{ code, variables uintptr })(unsafe.Pointer(&caller.Fu))
	return runScript(tls, cx, script, this, closure.variables, frame)
}

// compare takes two operands and the operator's distance from <.
func compare(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	args := at[[3]value](argv)
	op := lib.EOP_lt + int32(args[2].Fu.Fuint641)
	if args[0].Ftag == lib.EJS_TAG_INT && args[1].Ftag == lib.EJS_TAG_INT {
		return compareIntegers(int32(args[0].Fu.Fuint641), int32(args[1].Fu.Fuint641), op)
	}

	a := toPrimitive(tls, cx, lib.XDupValue(tls, cx, args[0]), lib.MHINT_NUMBER)
	if a.Ftag == lib.EJS_TAG_EXCEPTION {
		return a
	}
	b := toPrimitive(tls, cx, lib.XDupValue(tls, cx, args[1]), lib.MHINT_NUMBER)
	if b.Ftag == lib.EJS_TAG_EXCEPTION {
		lib.XFreeValue(tls, cx, a)
		return b
	}

	// The engine compares two BigInts correctly. An integer is below a number if it is below the
	// number's ceiling, and above it if it is above its floor.
	roundsUp := op == lib.EOP_lt || op == lib.EOP_gte
	if isBigInt(a) {
		b = negativeToBigInt(tls, cx, b, roundsUp)
	} else if isBigInt(b) {
		a = negativeToBigInt(tls, cx, a, !roundsUp)
	}

	operands := tls.Alloc(2 * valueSize)
	defer tls.Free(2 * valueSize)
	*at[[2]value](operands) = [2]value{a, b}
	if relate(tls, cx, operands+2*uintptr(valueSize), op) != 0 {
		return exception
	}
	return *at[value](operands)
}

func compareIntegers(a, b, op int32) value {
	if [...]bool{a < b, a <= b, a > b, a >= b}[op-lib.EOP_lt] {
		return scalar(lib.EJS_TAG_BOOL, 1)
	}
	return scalar(lib.EJS_TAG_BOOL, 0)
}

// negativeToBigInt rounds a finite negative float to a BigInt, and returns other values unchanged.
func negativeToBigInt(tls *libc.TLS, cx uintptr, v value, roundsUp bool) value {
	f := math.Float64frombits(v.Fu.Fuint641)
	if v.Ftag != lib.EJS_TAG_FLOAT64 || !(f < 0) || math.IsInf(f, -1) {
		return v
	}

	round := math.Floor
	if roundsUp {
		round = math.Ceil
	}
	bigInt := vms.all[lib.XJS_GetContextOpaque(tls, cx)].comparisons.makers[0].original
	return callWith(tls, cx, bigInt, undefined, number(round(f)))
}

func isBigInt(v value) bool {
	return v.Ftag == lib.EJS_TAG_BIG_INT || v.Ftag == lib.EJS_TAG_SHORT_BIG_INT
}
