package engine

import (
	"runtime"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// Native is a Go value that JavaScript holds as an opaque object. A Func may return it once, and
// not within a list.
type Native struct {
	Value any // nil after Close
	// Size estimates the bytes of Value. They count as a part of the heap, so that the memory limit,
	// the budget and the garbage collector see them. Change it with Grow.
	Size int
	// Free, unless it is nil, runs once: at Close, when the object is collected, or when the VM
	// closes. It must not enter the VM.
	Free func()

	vm  *VM
	key uintptr // in natives.open. On QuickJS, its remainder by len(vms.all) is the VM's id
}

type natives struct {
	class lib.TJSClassID // 0 until the first use
	count uintptr
	open  map[uintptr]*Native
}

// Native returns a Native that is not closed.
func (a Args) Native(i int) *Native { return arg[*Native](a, i) }

// Grow raises Size to size, or returns the error of Reserve.
func (n *Native) Grow(size int) error {
	if size <= n.Size {
		return nil
	} else if err := n.vm.Reserve(size - n.Size); err != nil {
		return err
	}
	n.Size = size
	return nil
}

// Close frees the value. It does nothing if n is nil or closed.
func (n *Native) Close() {
	if n == nil || n.vm == nil {
		return
	}
	delete(n.vm.natives.open, n.key)
	n.vm.Unreserve(n.Size)
	n.vm, n.Value = nil, nil
	if n.Free != nil {
		n.Free()
	}
}

var errNoRoom = Throw("RangeError", "Memory limit exceeded")

// Reserve counts n bytes of Go's memory as a part of the heap, until Unreserve. If they do not fit,
// it returns a RangeError, and the VM stays usable. Only a Func may call it.
func (vm *VM) Reserve(n int) error {
	if !vm.HasRoom(n) {
		return errNoRoom
	}
	vm.countOutside(n)
	return nil
}

// findSlack returns the bytes that Reserve leaves free, so that JavaScript can handle many refusals
// while other requests go on.
func (vm *VM) findSlack() int { return vm.cfg.Memory / 16 }

// HasRoom reports whether n more bytes fit the memory limit. It may collect garbage.
func (vm *VM) HasRoom(n int) bool {
	slack := vm.findSlack()
	unreported := 0
	if vm.child != nil {
		unreported = vm.child.unreported
	}

	switch {
	case n <= vm.cfg.Memory-vm.mem.used-unreported-slack:
	case vm.child != nil:
		_ = vm.collectChild() // if the VM breaks, the Func's result is ignored
	default:
		lib.XJS_RunGC(vm.tls, vm.rt)
	}
	return n <= vm.cfg.Memory-vm.mem.used-slack
}

// NoteGrowth tells HasRoom that the heap may have grown by n bytes within this step. A child
// reports its size only after the step.
func (vm *VM) NoteGrowth(n int) {
	if vm.child != nil {
		vm.child.unreported += n
	}
}

// Unreserve undoes Reserve.
func (vm *VM) Unreserve(n int) { vm.countOutside(-n) }

func (vm *VM) countOutside(n int) {
	vm.mem.used += n
	if vm.child != nil {
		vm.reportChange()
		return
	}
	vm.mem.peak += n // trimming the heap would not free these bytes
	state := &at[lib.TJSRuntime](vm.rt).Fmalloc_ctx.Fmalloc_state
	free(vm.tls, uintptr(unsafe.Pointer(state)), 0) // publishes the size
}

func (vm *VM) nativeToJS(n *Native) value {
	all := &vm.natives
	if all.class == 0 {
		vm.defineNativeClass()
	}
	all.count++
	vm.keepNative(n, all.count*uintptr(len(vms.all))+vm.id)
	v := lib.XJS_NewObjectClass(vm.tls, vm.cx, int32(all.class))
	lib.XJS_SetOpaque(vm.tls, v, n.key)
	return v
}

func (vm *VM) keepNative(n *Native, key uintptr) {
	n.vm, n.key, vm.natives.open[key] = vm, key, n
	if !vm.HasRoom(n.Size - vm.findSlack()) { // it may use the slack, as any object does
		panic(ErrMemory)
	}
	vm.countOutside(n.Size)
}

func (vm *VM) defineNativeClass() {
	size := int(unsafe.Sizeof(lib.TJSClassDef{}))
	p := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	class := lib.TJSClassID(at[lib.TJSRuntime](vm.rt).Fclass_count)
	vm.withText("Native", func(name uintptr) {
		*at[lib.TJSClassDef](p) = lib.TJSClassDef{Fclass_name: name,
			Ffinalizer: pointer(finalizeNative)}
		lib.XJS_NewClass(vm.tls, vm.rt, class, p)
	})
	vm.natives = natives{class: class, open: map[uintptr]*Native{}}
}

// findNative returns the Native of an object of that class, or nil if it is closed.
func findNative(v value) *Native {
	key := at[lib.TJSObject](uintptr(v.Fu.Fuint641)).Fu.Fopaque
	return vms.all[key%uintptr(len(vms.all))].natives.open[key]
}

func finalizeNative(_ *libc.TLS, _ uintptr, v value) { findNative(v).Close() }

func (vm *VM) freeNatives() {
	for _, n := range vm.natives.open {
		n.vm, n.Value = nil, nil
		if n.Free != nil {
			n.Free()
		}
	}
	vm.natives.open = nil
}

// MeasureHelper adds the CPU time of the calling goroutine to the present step, until it calls
// stop. It is for a goroutine that works for a Func, which must wait until then.
func (vm *VM) MeasureHelper() (stop func()) {
	runtime.LockOSThread()
	began := readThreadClock()
	return func() {
		vm.watch.spent += readThreadClock() - began
		runtime.UnlockOSThread()
	}
}
