package engine

import (
	"math"
	"slices"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"

	"github.com/ringfence/ringfence/actor/workers/js/internal/mergesort"
)

// QuickJS's quicksort gives another order than V8 for common comparisons such as a > b ? 1 : -1.
// This file replaces the code behind sort and toSorted, if they get a comparison.

// sorts are the methods of arrays and typed arrays.
type sorts struct{ array, arrayCopy, typed, typedCopy builtin }

// installSorts must run before any code, which could replace the built-in functions.
func (vm *VM) installSorts() {
	method := func(class lib.TJSClassID, name string, f cFunction) builtin {
		prototype := lib.XJS_GetClassProto(vm.tls, vm.cx, class)
		defer vm.free(prototype)
		b := newBuiltin(vm.property(prototype, name))
		b.redirect(f)
		return b
	}
	vm.sorts = sorts{
		array:     method(lib.EJS_CLASS_ARRAY, "sort", sortArray),
		arrayCopy: method(lib.EJS_CLASS_ARRAY, "toSorted", sortArrayCopy),
		typed:     method(lib.EJS_CLASS_UINT8_ARRAY, "sort", sortTyped),
		typedCopy: method(lib.EJS_CLASS_UINT8_ARRAY, "toSorted", sortTypedCopy),
	}
}

func sortArray(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	s, ok := newSorter(tls, cx, this, argv)
	if !ok {
		return s.sorts.array.original(tls, cx, this, argc, argv)
	}

	length := s.read(this, true)
	s.sortArray()
	s.write(this)
	for i := len(s.items); i < length && !s.failed; i++ { // holes go last
		s.poll()
		s.failed = lib.XJS_DeletePropertyInt64(tls, cx, this, lib.Tint64_t(i),
			lib.MJS_PROP_THROW) < 0
	}
	return s.result(s.dup(this))
}

func sortArrayCopy(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	s, ok := newSorter(tls, cx, this, argv)
	if !ok {
		return s.sorts.arrayCopy.original(tls, cx, this, argc, argv)
	}

	s.read(this, false)
	s.sortArray()
	sorted := s.makeArray(s.items...)
	s.items = nil
	return s.result(sorted)
}

func sortTyped(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	s, ok := newSorter(tls, cx, this, argv)
	if !ok || !isTypedArray(tls, this) {
		return s.sorts.typed.original(tls, cx, this, argc, argv)
	}

	s.read(this, false)
	s.sortTyped()
	s.write(this)
	return s.result(s.dup(this))
}

func sortTypedCopy(tls *libc.TLS, cx uintptr, this value, argc int32, argv uintptr) value {
	s, ok := newSorter(tls, cx, this, argv)
	if !ok || !isTypedArray(tls, this) {
		return s.sorts.typedCopy.original(tls, cx, this, argc, argv)
	}

	sorted := callWith(tls, cx, s.sorts.typedCopy.original, this, undefined) // for its type
	if sorted.Ftag == lib.EJS_TAG_EXCEPTION {
		return sorted
	}
	s.read(this, false)
	s.sortTyped()
	s.write(sorted)
	return s.result(sorted)
}

func isTypedArray(tls *libc.TLS, v value) bool {
	class := lib.XJS_GetClassID(tls, v)
	return class >= lib.EJS_CLASS_UINT8C_ARRAY && class <= lib.EJS_CLASS_FLOAT64_ARRAY
}

// sorter holds references to the elements of one sort. Once it has failed, an exception is pending,
// and its methods call no JavaScript.
type sorter struct {
	*VM
	comparison value
	items      []value
	failed     bool
}

// newSorter reports whether a call has an object and a comparison. The engine pads the arguments.
func newSorter(tls *libc.TLS, cx uintptr, this value, argv uintptr) (*sorter, bool) {
	s := &sorter{VM: vms.all[lib.XJS_GetContextOpaque(tls, cx)], comparison: *at[value](argv)}
	return s, this.Ftag == lib.EJS_TAG_OBJECT && lib.XJS_IsFunction(tls, cx, s.comparison) != 0
}

// result frees the elements, and returns v unless the sort has failed.
func (s *sorter) result(v value) value {
	for _, item := range s.items {
		s.free(item)
	}
	if s.failed {
		s.free(v)
		return exception
	}
	return v
}

// read takes the elements of an object, and returns its length.
func (s *sorter) read(object value, skipsHoles bool) int {
	length := s.toNumber(lib.XGetProperty(s.tls, s.cx, object, s.length))
	if !(length > 0) {
		return 0
	}

	n := int(min(length, math.MaxInt32))
	for i := 0; i < n && !s.failed; i++ {
		s.poll()
		if len(s.items) > s.cfg.Memory/valueSize {
			panic(ErrMemory)
		}
		if skipsHoles && !s.has(object, i) {
			continue
		}
		v := lib.XJS_GetPropertyUint32(s.tls, s.cx, object, uint32(i))
		if s.failed = v.Ftag == lib.EJS_TAG_EXCEPTION; !s.failed {
			s.items = append(s.items, v)
		}
	}
	return n
}

func (s *sorter) has(object value, i int) bool {
	key := lib.XJS_NewAtomUInt32(s.tls, s.cx, uint32(i)) // a small index needs no freeing
	found := lib.XJS_HasProperty(s.tls, s.cx, object, key)
	s.failed = found < 0
	return found > 0
}

func (s *sorter) write(object value) {
	for i := 0; i < len(s.items) && !s.failed; i++ {
		s.failed = lib.XJS_SetPropertyUint32(s.tls, s.cx, object, uint32(i), s.dup(s.items[i])) < 0
	}
}

// sortArray puts undefined last, without passing it to the comparison.
func (s *sorter) sortArray() {
	defined := slices.DeleteFunc(s.items, func(v value) bool {
		return v.Ftag == lib.EJS_TAG_UNDEFINED
	})
	for i := len(defined); i < len(s.items); i++ {
		s.items[i] = undefined
	}
	mergesort.Array(defined, func(later, earlier value) bool {
		return s.compare(later, earlier) < 0
	})
}

func (s *sorter) sortTyped() {
	mergesort.TypedArray(s.items, func(later, earlier value) bool {
		return s.compare(earlier, later) > 0
	})
}

func (s *sorter) compare(a, b value) float64 {
	if s.failed {
		return 0
	}
	argv := s.tls.Alloc(2 * valueSize)
	defer s.tls.Free(2 * valueSize)
	*at[[2]value](argv) = [2]value{a, b}
	return s.toNumber(lib.XJS_Call(s.tls, s.cx, s.comparison, undefined, 2, argv))
}

// toNumber frees v, which may be an exception.
func (s *sorter) toNumber(v value) float64 {
	if v.Ftag == lib.EJS_TAG_INT {
		return float64(int32(v.Fu.Fuint641))
	}
	p := s.tls.Alloc(8)
	defer s.tls.Free(8)
	s.failed = v.Ftag == lib.EJS_TAG_EXCEPTION || lib.XJS_ToFloat64(s.tls, s.cx, p, v) < 0
	s.free(v)
	if s.failed {
		return 0
	}
	return *at[float64](p)
}
