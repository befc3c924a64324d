package engine

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// BorrowFunc is a Go function that works on the engine's own memory, so that a search costs no copy
// of the buffer. Its arguments are numbers, booleans, bytes, which it may change, and strings as
// Units. It must not keep them or enter the VM: JavaScript could free them. Besides the results of
// a Func, it may return a NewString or NewBytes.
type BorrowFunc func(Args) any

// Units are the code units of a string. They must not be changed.
type Units struct {
	Data []byte
	Wide bool // each unit has two bytes, the low one first; otherwise one
}

// Units returns a string that a BorrowFunc has got.
func (a Args) Units(i int) Units { return arg[Units](a, i) }

// Len returns the number of units.
func (u Units) Len() int {
	if u.Wide {
		return len(u.Data) / 2
	}
	return len(u.Data)
}

// At returns one unit.
func (u Units) At(i int) rune {
	if u.Wide {
		return rune(u.Data[2*i]) | rune(u.Data[2*i+1])<<8
	}
	return rune(u.Data[i])
}

// NewString is a string that is written straight into the engine's heap, within its limit.
type NewString struct {
	Len  int
	Wide bool
	Fill func(data []byte) // it must write all of Units.Data
}

// NewBytes is an ArrayBuffer that is written straight into the engine's heap, within its limit.
type NewBytes struct {
	Len  int
	Fill func(data []byte) // it must write all of data, which is not cleared
}

// The engine exports no access to the units of a string. They follow its header, whose first word
// has the length and wideBit.
const (
	stringHeader  = unsafe.Sizeof(lib.TJSString{})
	wideBit       = 31
	longestString = 1<<30 - 1
)

func unitsAt(p uintptr) Units {
	word := *at[uint32](p)
	wide := word >> wideBit
	return Units{bytesAt(p+stringHeader, int(word&^(1<<wideBit))<<wide), wide == 1}
}

func (vm *VM) makeString(s NewString) value {
	if s.Len == 0 {
		return vm.toJS("")
	} else if s.Len > longestString {
		panic(ErrMemory)
	}
	size, word := s.Len+1, uint32(s.Len) // a narrow string ends with a NUL
	if s.Wide {
		size, word = 2*s.Len, word|1<<wideBit
	}
	p := lib.Xjs_malloc(vm.tls, vm.cx, lib.Tsize_t(int(stringHeader)+size))
	*references(p) = 1
	*at[lib.TJSString](p) = lib.TJSString{}
	*at[uint32](p) = word
	bytesAt(p+stringHeader, size)[size-1] = 0
	s.Fill(unitsAt(p).Data)
	return scalar(lib.EJS_TAG_STRING, uint64(p))
}

func (vm *VM) makeBytes(b NewBytes) value {
	p := lib.Xjs_malloc(vm.tls, vm.cx, lib.Tsize_t(max(b.Len, 1))) // it panics without memory
	b.Fill(bytesAt(p, b.Len))
	return lib.XJS_NewArrayBuffer(vm.tls, vm.cx, p, lib.Tsize_t(b.Len), pointer(freeBytes), 0, 0)
}

func freeBytes(tls *libc.TLS, rt, _, p uintptr) { lib.Xjs_free_rt(tls, rt, p) }

func (vm *VM) installBorrowFuncs(host value) {
	for name, f := range vm.cfg.BorrowFuncs {
		vm.withText(name, func(p uintptr) {
			lib.XJS_SetPropertyStr(vm.tls, vm.cx, host, p, lib.XJS_NewCFunction2(vm.tls, vm.cx,
				pointer(callBorrowFunc), p, 0, lib.EJS_CFUNC_generic_magic, int32(len(vm.borrows))))
		})
		vm.borrows = append(vm.borrows, f)
	}
}

// callBorrowFunc converts no argument that could run JavaScript, such as an array with a getter.
func callBorrowFunc(tls *libc.TLS, cx uintptr, _ value, argc int32, argv uintptr, n int32) value {
	vm := vms.all[lib.XJS_GetContextOpaque(tls, cx)]
	args := make(Args, argc)
	flat := make([]value, 0, 2)
	for i := range args {
		v := *at[value](argv + uintptr(i*valueSize))
		switch class := lib.XJS_GetClassID(tls, v); {
		case v.Ftag == lib.EJS_TAG_STRING || v.Ftag == lib.EJS_TAG_STRING_ROPE:
			v = lib.XJS_ToString(tls, cx, v) // it fails only without memory, which panics
			args[i], flat = unitsAt(address(v)), append(flat, v)
		case v.Ftag != lib.EJS_TAG_OBJECT:
			args[i] = vm.toGo(v, 0)
		case class == vm.arrayBuffer:
			args[i] = vm.buffer(v)
		case class >= lib.EJS_CLASS_UINT8C_ARRAY && class < lib.EJS_CLASS_DATAVIEW:
			args[i] = vm.view(v)
		}
	}
	var out value
	switch result := vm.borrows[n](args).(type) {
	case NewString:
		out = vm.makeString(result)
	case NewBytes:
		out = vm.makeBytes(result)
	default:
		out = vm.toJS(result)
	}
	for _, v := range flat {
		vm.free(v)
	}
	vm.poll()
	return out
}
