package engine

import (
	"math"
	"unsafe"

	lib "modernc.org/libquickjs"
)

// Object is an ordinary object within plain data: each name, followed by its value.
type Object []any

// Array is an array within plain data. JavaScript gets it as it gets a []any, but Go can tell it
// from the lists that JavaScript makes to describe other values.
type Array []any

// Date is a valid date within plain data, in milliseconds since 1970.
type Date float64

// Undefined is undefined within plain data.
type Undefined struct{}

// deepestPlain is how many levels of arrays and objects plain data may have.
const deepestPlain = 64

func (vm *VM) objectToJS(o Object) value {
	if shape := vm.shapes.findByNames(o); shape != 0 {
		out, values := vm.newObject(shape)
		for i := range values {
			values[i] = vm.toJS(o[2*i+1])
		}
		return out
	}

	out := lib.XJS_NewObject(vm.tls, vm.cx)
	for i := 0; i+1 < len(o); i += 2 {
		vm.define(out, vm.toJS(o[i]), vm.toJS(o[i+1]))
	}
	vm.learnShape(out, o)
	return out
}

// define gives an ordinary object a property, and takes over the references to name and v.
func (vm *VM) define(object, name, v value) {
	lib.XJS_DefinePropertyValueValue(vm.tls, vm.cx, object, name, v, lib.MJS_PROP_C_W_E)
}

// plainReader copies plain data, many times faster than JavaScript can walk it. It gives up before
// it would call a getter or a proxy, so the caller can try another way, and nothing runs twice.
type plainReader struct {
	vm   *VM
	root uintptr
	seen map[uintptr]bool // the other objects that have several references
}

func address(v value) uintptr { return uintptr(v.Fu.Fuint641) }

func (vm *VM) plain(v value) (any, bool) {
	vm.copied = 0
	r := plainReader{vm: vm, root: address(v)}
	return r.value(v, 0)
}

func (r *plainReader) value(v value, depth int) (any, bool) {
	switch v.Ftag {
	case lib.EJS_TAG_STRING:
		if u := unitsAt(address(v)); !u.Wide && IsASCII(u.Data) {
			r.vm.count(len(u.Data))
			return SharedText(u.Data), true
		}
		fallthrough
	case lib.EJS_TAG_NULL, lib.EJS_TAG_BOOL, lib.EJS_TAG_INT, lib.EJS_TAG_FLOAT64,
		lib.EJS_TAG_STRING_ROPE:
		return r.vm.toGo(v, 1), true
	case lib.EJS_TAG_UNDEFINED:
		return Undefined{}, true
	case lib.EJS_TAG_OBJECT:
	default:
		return nil, false
	}
	if depth >= deepestPlain || depth > 0 && r.isRepeated(address(v)) {
		return nil, false
	}

	object, shape := at[lib.TJSObject](address(v)), at[lib.TJSShape](shapeOf(v))
	switch class := object.Fclass_id; {
	// The shape of an array has only its length, unless it has names, getters or holes within.
	case class == lib.EJS_CLASS_ARRAY && shape.Fprop_count == 1:
		return r.list(v, depth)
	case shape.Fproto != r.vm.prototypeOf(class):
	case class == lib.EJS_CLASS_OBJECT:
		return r.object(v, depth)
	case class == lib.EJS_CLASS_DATE:
		ms, _ := r.vm.toGo(*member(&object.Fu.Fobject_data), 1).(float64)
		return Date(ms), !math.IsNaN(ms)
	}
	return nil, false
}

// prototypeOf returns the address of the prototype that the engine gives to objects of a class.
func (vm *VM) prototypeOf(class uint16) uintptr {
	all := at[lib.TJSContext](vm.cx).Fclass_proto
	return address(*at[value](all + uintptr(int(class)*valueSize)))
}

// isRepeated reports whether the reader has met an object before.
func (r *plainReader) isRepeated(p uintptr) bool {
	switch {
	case *references(p) == 1: // only one way leads to it
		return false
	case p == r.root || r.seen[p]:
		return true
	case r.seen == nil:
		r.seen = map[uintptr]bool{}
	}
	r.seen[p] = true
	return false
}

func (r *plainReader) list(v value, depth int) (any, bool) {
	elements, ok := elementsOf(v)
	out := make(Array, len(elements))
	for i := 0; ok && i < len(out); i++ {
		out[i], ok = r.value(elements[i], depth+1)
	}
	return out, ok
}

func (r *plainReader) object(v value, depth int) (any, bool) {
	known := r.vm.shapes.findByShape(shapeOf(v))
	if known == nil {
		return r.unknownObject(v, depth)
	}

	r.vm.count(known.size) // whoever encodes the objects repeats their names
	out := make(Object, 2*len(known.names))
	for i, name := range known.names {
		out[2*i] = name
	}
	values, ok := valuesOf(v), true
	for i := 0; ok && i < len(values); i++ {
		out[2*i+1], ok = r.value(values[i], depth+1)
	}
	return out, ok
}

func (r *plainReader) unknownObject(v value, depth int) (any, bool) {
	type results struct {
		property lib.TJSPropertyDescriptor
		names    uintptr
		count    uint32
	}
	tls, cx, size := r.vm.tls, r.vm.cx, int(unsafe.Sizeof(results{}))
	p := tls.Alloc(size)
	defer tls.Free(size)
	got := at[results](p)
	// For an ordinary object, this and the other calls fail only without memory, which panics.
	lib.XJS_GetOwnPropertyNames(tls, cx, p+unsafe.Offsetof(got.names), p+unsafe.Offsetof(got.count),
		v, lib.MJS_GPN_STRING_MASK|lib.MJS_GPN_ENUM_ONLY)
	out, ok := make(Object, 0, 2*got.count), true
	for _, name := range unsafe.Slice(at[lib.TJSPropertyEnum](got.names), got.count) {
		lib.XJS_GetOwnProperty(tls, cx, p, v, name.Fatom)
		r.vm.free(got.property.Fvalue) // v keeps it, and isRepeated must not count this reference
		r.vm.free(got.property.Fgetter)
		r.vm.free(got.property.Fsetter)
		var item any
		if ok = got.property.Fflags&lib.MJS_PROP_GETSET == 0; ok {
			item, ok = r.value(got.property.Fvalue, depth+1)
		}
		if !ok {
			break
		}
		text := lib.XJS_AtomToString(tls, cx, name.Fatom)
		out = append(out, r.vm.toGo(text, 1), item)
		r.vm.free(text)
	}
	lib.XJS_FreePropertyEnum(tls, cx, got.names, got.count)
	if ok {
		r.vm.learnShape(v, out)
	}
	return out, ok
}
