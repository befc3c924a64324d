package engine

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// installReflection adds the functions with which node:util looks into values, and those of
// rows.go. runtime/border.d.ts describes them. The engine pads their arguments to two.
func (vm *VM) installReflection(host value) {
	for name, f := range map[string]any{"classOf": classOf, "peek": peek, "namedKeys": namedKeys,
		"nameRows": nameRows, "fitJSON": fitJSON} {
		vm.withText(name, func(p uintptr) {
			lib.XJS_SetPropertyStr(vm.tls, vm.cx, host, p,
				lib.XJS_NewCFunction2(vm.tls, vm.cx, pointer(f), p, 2, lib.EJS_CFUNC_generic, 0))
		})
	}
}

func classOf(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	id := lib.XJS_GetClassID(tls, *at[value](argv))
	switch id {
	case lib.MJS_INVALID_CLASS_ID:
		return vm.toJS("")
	case lib.EJS_CLASS_PROXY: // the engine calls these two "Object"
		return vm.toJS("Proxy")
	case lib.EJS_CLASS_MODULE_NS:
		return vm.toJS("Module")
	}
	class := at[lib.TJSClass](at[lib.TJSRuntime](vm.rt).Fclass_array +
		uintptr(id)*unsafe.Sizeof(lib.TJSClass{}))
	return lib.XJS_AtomToString(tls, cx, class.Fclass_name)
}

var promiseStates = [...]string{lib.EJS_PROMISE_PENDING: "pending",
	lib.EJS_PROMISE_FULFILLED: "fulfilled", lib.EJS_PROMISE_REJECTED: "rejected"}

func peek(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm, v := vms.all[lib.XJS_GetContextOpaque(tls, cx)], *at[value](argv)
	switch class := lib.XJS_GetClassID(tls, v); class {
	case lib.EJS_CLASS_PROMISE:
		state := lib.XJS_PromiseState(tls, cx, v)
		if state == lib.EJS_PROMISE_PENDING {
			return vm.makeArray(vm.toJS(promiseStates[state]))
		}
		return vm.makeArray(vm.toJS(promiseStates[state]), lib.XJS_PromiseResult(tls, cx, v))
	case lib.EJS_CLASS_PROXY:
		if p := at[lib.TJSProxyData](lib.XJS_GetOpaque(tls, v, class)); p.Fis_revoked == 0 {
			return vm.makeArray(vm.dup(p.Ftarget), vm.dup(p.Fhandler))
		}
	}
	return vm.makeArray()
}

// namedKeys lists the keys of an object as if it were an ordinary one, without elements.
// Reflect.ownKeys would make a string for each byte of a Buffer.
func namedKeys(tls *libc.TLS, cx uintptr, _ value, _ int32, argv uintptr) value {
	vm, v := vms.all[lib.XJS_GetContextOpaque(tls, cx)], *at[value](argv)
	if v.Ftag != lib.EJS_TAG_OBJECT {
		return vm.makeArray()
	}
	const indexBit = 1 << 31 // of an atom
	var keys []value
	for _, property := range propertiesOf(v) {
		if property.Fatom == 0 || property.Fatom&indexBit != 0 { // 0: it was deleted
			continue
		}
		if key := lib.XJS_AtomToValue(tls, cx, property.Fatom); isPrivateName(key) {
			vm.free(key)
		} else {
			keys = append(keys, key)
		}
	}
	return vm.makeArray(keys...)
}

// isPrivateName reports whether a key is that of a #field. The engine marks those by their hash,
// in the second word of the header.
func isPrivateName(key value) bool {
	return key.Ftag == lib.EJS_TAG_SYMBOL &&
		*at[uint32](address(key) + 4)&privateHash == privateHash
}

const privateHash = 1<<30 - 1

// makeArray takes over the references to the items.
func (vm *VM) makeArray(items ...value) value {
	out, elements := vm.newArray(len(items))
	copy(elements, items)
	return out
}
