package engine

import (
	"unsafe"

	lib "modernc.org/libquickjs"
)

// Object is an ordinary object: each name, followed by its value. It crosses into JavaScript
// anywhere, and into Go only for Config.PlainFuncs.
type Object []any

// deepestPlain is how many levels of arrays and objects plain data may have.
const deepestPlain = 64

func (vm *VM) objectToJS(o Object) value {
	out := lib.XJS_NewObject(vm.tls, vm.cx)
	for i := 0; i+1 < len(o); i += 2 {
		lib.XJS_DefinePropertyValueValue(vm.tls, vm.cx, out, vm.toJS(o[i]), vm.toJS(o[i+1]),
			lib.MJS_PROP_C_W_E)
	}
	return out
}

// plainReader copies plain data, many times faster than JavaScript can walk it. It gives up before
// it would call a getter or a proxy, so the caller can try another way, and nothing runs twice.
type plainReader struct {
	vm        *VM
	prototype uintptr // of ordinary objects
	root      uintptr
	seen      map[uintptr]bool // the other objects
}

func address(v value) uintptr { return uintptr(v.Fu.Fuint641) }

func (vm *VM) plain(v value) (any, bool) {
	prototype := lib.XJS_GetClassProto(vm.tls, vm.cx, lib.EJS_CLASS_OBJECT)
	defer vm.free(prototype)
	vm.copied = 0
	r := plainReader{vm: vm, prototype: address(prototype), root: address(v)}
	return r.value(v, 0)
}

func (r *plainReader) value(v value, depth int) (any, bool) {
	switch v.Ftag {
	case lib.EJS_TAG_NULL, lib.EJS_TAG_BOOL, lib.EJS_TAG_INT, lib.EJS_TAG_FLOAT64,
		lib.EJS_TAG_STRING, lib.EJS_TAG_STRING_ROPE:
		return r.vm.toGo(v, 1), true
	case lib.EJS_TAG_OBJECT:
	default:
		return nil, false
	}
	p := address(v)
	if depth > 0 {
		if p == r.root || r.seen[p] || depth >= deepestPlain {
			return nil, false
		} else if r.seen == nil {
			r.seen = map[uintptr]bool{}
		}
		r.seen[p] = true
	}
	shape := at[lib.TJSShape](at[lib.TJSObject](address(v)).Fshape)
	switch class := lib.XJS_GetClassID(r.vm.tls, v); {
	// The shape of an array has only its length, unless it has names, getters or holes within.
	case class == lib.EJS_CLASS_ARRAY && shape.Fprop_count == 1:
		return r.list(v, depth)
	case class == lib.EJS_CLASS_OBJECT && shape.Fproto == r.prototype:
		return r.object(v, depth)
	}
	return nil, false
}

func (r *plainReader) list(v value, depth int) (any, bool) {
	vm := r.vm
	n, _ := vm.toGo(lib.XGetProperty(vm.tls, vm.cx, v, vm.length), 1).(float64)
	out := make([]any, 0, int(min(n, 1024))) // the rest may be holes
	for i := range uint32(n) {
		e := lib.XJS_GetPropertyUint32(vm.tls, vm.cx, v, i)
		if e.Ftag == lib.EJS_TAG_EXCEPTION {
			vm.ignoreException()
		}
		item, ok := r.value(e, depth+1)
		vm.free(e)
		if !ok {
			return nil, false
		}
		out = append(out, item)
	}
	return out, true
}

func (r *plainReader) object(v value, depth int) (any, bool) {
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
		var item any
		item, ok = r.value(got.property.Fvalue, depth+1) // a getter has the value undefined
		r.vm.free(got.property.Fvalue)
		r.vm.free(got.property.Fgetter)
		r.vm.free(got.property.Fsetter)
		if !ok {
			break
		}
		text := lib.XJS_AtomToString(tls, cx, name.Fatom)
		out = append(out, r.vm.toGo(text, 1), item)
		r.vm.free(text)
	}
	lib.XJS_FreePropertyEnum(tls, cx, got.names, got.count)
	return out, ok
}
