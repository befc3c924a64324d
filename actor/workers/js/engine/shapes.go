package engine

import (
	"slices"
	"strings"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// The engine gives objects with the same names one shape, which says where each value is. Adding
// a property looks for the next shape or builds it, and costs more than all else in making an
// object. So objects that cross are made from a known shape, and read by it.

// newFromShape takes over a reference to the shape, and leaves the values unset if from is 0.
//
//go:linkname newFromShape modernc.org/libquickjs._JS_NewObjectFromShape
func newFromShape(tls *libc.TLS, cx, shape uintptr, class lib.TJSClassID, from uintptr) value

//go:linkname freeShape modernc.org/libquickjs._js_free_shape
func freeShape(tls *libc.TLS, rt, shape uintptr)

// knownShape is the shape of an ordinary object whose values are in the order of its names. It
// holds a reference, so the engine copies the shape instead of changing it.
type knownShape struct {
	shape uintptr
	names []any
	size  int // bytes of the names
}

// knownShapes has the shapes of the objects that have crossed last.
type knownShapes struct {
	all    [16]knownShape
	misses uint
}

const (
	// maxShapeBytes bounds what a known shape keeps alive.
	maxShapeBytes = 16 << 10
	// learnEvery is how many objects of unknown shapes cross before one is learned. A common shape
	// soon has its turn, and objects that are all different pay little.
	learnEvery = 7
)

// findByShape returns nil if the shape is not known. The result is valid until the next learnShape.
func (s *knownShapes) findByShape(shape uintptr) *knownShape {
	for i := range s.all {
		if s.all[i].shape == shape {
			return &s.all[i]
		}
	}
	return nil
}

// findByNames returns the shape for an object's names, or 0.
func (s *knownShapes) findByNames(o Object) uintptr {
	for i := range s.all {
		if k := &s.all[i]; 2*len(k.names) == len(o) && k.shape != 0 && k.hasNamesOf(o) {
			return k.shape
		}
	}
	return 0
}

func (k *knownShape) hasNamesOf(o Object) bool {
	for i, known := range k.names {
		if name, ok := o[2*i].(string); !ok || name != known.(string) {
			return false
		}
	}
	return true
}

// learnShape may remember the shape of an ordinary object, whose enumerable properties are o.
func (vm *VM) learnShape(v value, o Object) {
	s := &vm.shapes
	if s.misses++; s.misses%learnEvery != 0 || !hasSimpleShape(v, len(o)/2) {
		return
	}
	size := 0
	for i := 0; i < len(o); i += 2 {
		// An index is listed before the other names, wherever its value is.
		name, _ := o[i].(string)
		if name == "" || '0' <= name[0] && name[0] <= '9' {
			return
		}
		size += len(name)
	}
	if size+valueSize*len(o) > maxShapeBytes {
		return
	}

	k := &s.all[s.misses/learnEvery%uint(len(s.all))]
	if k.shape != 0 {
		freeShape(vm.tls, vm.rt, k.shape)
	}
	*k = knownShape{shapeOf(v), slices.Grow(k.names[:0], len(o)/2), size}
	*references(k.shape)++
	for i := 0; i < len(o); i += 2 {
		k.names = append(k.names, strings.Clone(o[i].(string))) // it may be a SharedText
	}
}

// hasSimpleShape reports whether other objects may share the shape of v, and whether that has
// exactly n properties, all as an assignment creates them.
func hasSimpleShape(v value, n int) bool {
	const flagsShift = 26 // in the first word of a property
	if shape := at[lib.TJSShape](shapeOf(v)); shape.Fis_hashed == 0 || int(shape.Fprop_count) != n {
		return false
	}
	for _, p := range propertiesOf(v) {
		if p.F__ccgo0>>flagsShift != lib.MJS_PROP_C_W_E {
			return false
		}
	}
	return true
}

// newObject returns an object of a simple shape, whose values are zeros. Fill them before
// JavaScript gets it.
func (vm *VM) newObject(shape uintptr) (object value, values []value) {
	*references(shape)++
	object = newFromShape(vm.tls, vm.cx, shape, lib.EJS_CLASS_OBJECT, 0)
	values = valuesOf(object)
	clear(values) // a collection may read them before they are filled
	return object, values
}

func shapeOf(object value) uintptr { return at[lib.TJSObject](address(object)).Fshape }

// propertiesOf returns the names and flags in the shape of an object.
func propertiesOf(object value) []lib.TJSShapeProperty {
	p := shapeOf(object)
	shape := at[lib.TJSShape](p)
	p += unsafe.Sizeof(*shape) + 4*uintptr(shape.Fprop_hash_mask+1) // past the hash table
	return sliceAt[lib.TJSShapeProperty](p, int(shape.Fprop_count))
}

// valuesOf returns the values of an object that has a simple shape.
func valuesOf(object value) []value {
	o := at[lib.TJSObject](address(object))
	return sliceAt[value](o.Fprop, int(at[lib.TJSShape](o.Fshape).Fprop_count))
}

// references returns the count of references to a string, object or shape.
func references(p uintptr) *int32 {
	return &at[lib.TJSMallocBlockHeader](p - unsafe.Sizeof(lib.TJSMallocBlockHeader{})).Fref_count
}
