package engine

import (
	"bytes"
	"fmt"
	"math"
	"unsafe"

	lib "modernc.org/libquickjs"
)

// Args are the arguments of a Func. Its methods return the zero value for one that is missing or of
// another type.
type Args []any

func arg[T any](a Args, i int) (v T) {
	if i < len(a) {
		v, _ = a[i].(T)
	}
	return v
}

// Any returns an argument as it is.
func (a Args) Any(i int) any { return arg[any](a, i) }

// Text returns a string.
func (a Args) Text(i int) string { return arg[string](a, i) }

// Number returns a number.
func (a Args) Number(i int) float64 { return arg[float64](a, i) }

// Int returns a number without its fraction. It clamps to ±2^53, and NaN is 0.
func (a Args) Int(i int) int {
	if f := a.Number(i); !math.IsNaN(f) {
		return int(min(max(f, -1<<53), 1<<53))
	}
	return 0
}

// Bool returns a boolean.
func (a Args) Bool(i int) bool { return arg[bool](a, i) }

// Bytes returns the bytes of an ArrayBuffer or a typed array.
func (a Args) Bytes(i int) []byte { return arg[[]byte](a, i) }

// List returns an array.
func (a Args) List(i int) Args { return arg[[]any](a, i) }

type value = lib.TJSValue

const valueSize = int(unsafe.Sizeof(value{}))

var undefined = value{Ftag: lib.EJS_TAG_UNDEFINED}

// pointer returns a function as the engine takes it. f must be declared at the top level.
func pointer(f any) uintptr { return (*[2]uintptr)(unsafe.Pointer(&f))[1] }

// at and bytesAt take addresses outside of Go's heap.
func at[T any](p uintptr) *T { return *(**T)(unsafe.Pointer(&p)) }

func sliceAt[T any](p uintptr, n int) []T { return unsafe.Slice(at[T](p), n) }

func bytesAt(p uintptr, n int) []byte { return sliceAt[byte](p, n) }

// copyIn copies b and a NUL to where the engine may read them: Go's stacks move. Call release.
func (vm *VM) copyIn(b []byte) uintptr {
	p, err := vm.mem.UintptrMalloc(len(b) + 1)
	if err != nil {
		panic(ErrMemory)
	}
	vm.mem.peak = max(vm.mem.peak, vm.mem.used+2*len(b)) // this copy and the engine's
	to := bytesAt(p, len(b)+1)
	to[copy(to, b)] = 0
	return p
}

func (vm *VM) release(p uintptr) { _ = vm.mem.UintptrFree(p) } // it fails only for foreign memory

func (vm *VM) withText(s string, fn func(uintptr)) {
	p := vm.copyIn(bytesOf(s))
	fn(p)
	vm.release(p)
}

func (vm *VM) free(v value) {
	switch {
	case v.Ftag >= 0: // it is not counted
	case *references(address(v)) > 1:
		*references(address(v))--
	default:
		lib.XFreeValue(vm.tls, vm.cx, v)
	}
}

func (vm *VM) property(of value, name string) (v value) {
	vm.withText(name, func(p uintptr) { v = lib.XJS_GetPropertyStr(vm.tls, vm.cx, of, p) })
	if v.Ftag == lib.EJS_TAG_EXCEPTION {
		vm.ignoreException()
		return undefined
	}
	return v
}

func (vm *VM) ignoreException() { vm.free(lib.XJS_GetException(vm.tls, vm.cx)) }

func scalar(tag int64, bits uint64) value {
	return value{Fu: lib.TJSValueUnion{Fuint641: bits}, Ftag: tag}
}

func number(f float64) value {
	if i := int32(f); float64(i) == f && (i != 0 || !math.Signbit(f)) {
		return scalar(lib.EJS_TAG_INT, uint64(uint32(i)))
	}
	return scalar(lib.EJS_TAG_FLOAT64, math.Float64bits(f))
}

func (vm *VM) toJS(v any) value {
	switch v := v.(type) {
	case nil:
		return value{Ftag: lib.EJS_TAG_NULL}
	case bool:
		if v {
			return scalar(lib.EJS_TAG_BOOL, 1)
		}
		return scalar(lib.EJS_TAG_BOOL, 0)
	case int:
		return number(float64(v))
	case int64:
		return number(float64(v))
	case float64:
		return number(v)
	case string:
		return vm.textToJS(v)
	case []byte:
		return vm.makeBytes(NewBytes{len(v), func(data []byte) { copy(data, v) }})
	case *Native:
		return vm.nativeToJS(v)
	case Undefined:
		return undefined
	case Date:
		return lib.XJS_NewDate(vm.tls, vm.cx, float64(v))
	case Object:
		return vm.objectToJS(v)
	case Array:
		return vm.listToJS(v)
	case Args:
		return vm.listToJS(v)
	case []any:
		return vm.listToJS(v)
	}
	panic(fmt.Sprintf("a %T cannot cross into JavaScript", v))
}

func (vm *VM) listToJS(list []any) value {
	out, elements := vm.newArray(len(list))
	for i, e := range list {
		elements[i] = vm.toJS(e)
	}
	return out
}

// newArray returns an array of n zeros. Fill its elements before JavaScript gets it. The engine's
// own functions would define each element as a property, and grow the array many times.
func (vm *VM) newArray(n int) (array value, elements []value) {
	array = lib.XJS_NewArray(vm.tls, vm.cx)
	if n == 0 {
		return array, nil
	}

	p := lib.Xjs_malloc(vm.tls, vm.cx, lib.Tsize_t(n*valueSize)) // it panics without memory
	elements = unsafe.Slice(at[value](p), n)
	clear(elements) // a collection may read them before they are filled

	object := at[lib.TJSObject](address(array))
	dense := member(&object.Fu.Farray)
	dense.Fu.Fvalues = p
	dense.Fu1.Fsize, dense.Fcount = uint32(n), uint32(n)
	*at[value](object.Fprop) = number(float64(n)) // its only property is length
	return array, elements
}

// A list that is deeper or longer is cut, because it may be a cycle, or sparse. No value that fits
// the engine's stack and memory comes near.
const (
	deepest = 10_000
	longest = 1 << 26
)

// count bounds what one value takes in Go. An array can have the same text or array a million
// times.
func (vm *VM) count(n int) {
	if vm.copied += n; vm.copied > 2*vm.cfg.Memory { // UTF-8 can be twice the engine's text
		panic(ErrMemory)
	}
}

func (vm *VM) clone(b []byte) []byte {
	vm.count(len(b))
	return bytes.Clone(b)
}

func (vm *VM) toGo(v value, depth int) any {
	if depth == 0 {
		vm.copied = 0
	}
	switch v.Ftag {
	case lib.EJS_TAG_BOOL:
		return int32(v.Fu.Fuint641) != 0
	case lib.EJS_TAG_INT:
		return float64(int32(v.Fu.Fuint641))
	case lib.EJS_TAG_FLOAT64:
		return math.Float64frombits(v.Fu.Fuint641)
	case lib.EJS_TAG_STRING, lib.EJS_TAG_STRING_ROPE:
		s := vm.text(v)
		vm.count(len(s))
		return s
	case lib.EJS_TAG_OBJECT:
		switch class := lib.XJS_GetClassID(vm.tls, v); {
		case class == lib.EJS_CLASS_ARRAY && depth < deepest:
			return vm.list(v, depth)
		case class == vm.natives.class:
			return findNative(v)
		case class == vm.arrayBuffer:
			return vm.clone(vm.buffer(v))
		case class >= lib.EJS_CLASS_UINT8C_ARRAY && class < lib.EJS_CLASS_DATAVIEW:
			return vm.clone(vm.view(v))
		}
	}
	return nil
}

func (vm *VM) list(v value, depth int) []any {
	n := vm.lengthOf(v)
	vm.count(valueSize * n)
	out := make([]any, n)
	for i := range out {
		e := vm.element(v, i)
		out[i] = vm.toGo(e, depth+1)
		vm.free(e)
	}
	return out
}

// elementsOf returns the elements of an array that keeps all of them side by side. Other arrays
// have holes or getters, or are frozen. The slice is valid until JavaScript runs.
func elementsOf(v value) (elements []value, ok bool) {
	if v.Ftag != lib.EJS_TAG_OBJECT {
		return nil, false
	}
	object := at[lib.TJSObject](address(v))
	if object.Fclass_id != lib.EJS_CLASS_ARRAY {
		return nil, false
	}
	dense := member(&object.Fu.Farray) // it is empty in those others
	length := *at[value](object.Fprop) // the first property
	if length.Ftag != lib.EJS_TAG_INT || uint32(length.Fu.Fuint641) != dense.Fcount {
		return nil, false
	}
	return sliceAt[value](dense.Fu.Fvalues, int(dense.Fcount)), true
}

// lengthOf returns the length of an array, up to longest.
func (vm *VM) lengthOf(array value) int {
	if elements, ok := elementsOf(array); ok {
		return len(elements)
	}
	n, _ := vm.toGo(lib.XGetProperty(vm.tls, vm.cx, array, vm.length), 1).(float64)
	return int(min(n, longest))
}

// element returns a reference to an element of an array, or undefined if its getter throws.
func (vm *VM) element(array value, i int) value {
	if elements, _ := elementsOf(array); i < len(elements) {
		return vm.dup(elements[i])
	}
	e := lib.XJS_GetPropertyUint32(vm.tls, vm.cx, array, uint32(i))
	if e.Ftag == lib.EJS_TAG_EXCEPTION {
		vm.ignoreException()
		return undefined
	}
	return e
}

// buffer returns the memory of an ArrayBuffer. It is empty if that is detached.
func (vm *VM) buffer(v value) []byte {
	size := vm.tls.Alloc(8)
	defer vm.tls.Free(8)
	p := lib.XJS_GetArrayBuffer(vm.tls, vm.cx, size, v)
	if p == 0 {
		vm.ignoreException()
		return []byte{}
	}
	return bytesAt(p, int(*at[lib.Tsize_t](size)))
}

func (vm *VM) view(v value) []byte {
	p := vm.tls.Alloc(16)
	defer vm.tls.Free(16)
	buffer := lib.XJS_GetTypedArrayBuffer(vm.tls, vm.cx, v, p, p+8, 0)
	if buffer.Ftag == lib.EJS_TAG_EXCEPTION {
		vm.ignoreException()
		return []byte{}
	}
	defer vm.free(buffer) // the array keeps it
	all := vm.buffer(buffer)
	all = all[min(int(*at[lib.Tsize_t](p)), len(all)):]
	return all[:min(int(*at[lib.Tsize_t](p + 8)), len(all))]
}
