package engine

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

func (vm *VM) newRuntime() uintptr {
	size := int(unsafe.Sizeof(lib.TJSMallocFunctions{}))
	p := vm.tls.Alloc(size)
	defer vm.tls.Free(size)
	*at[lib.TJSMallocFunctions](p) = lib.TJSMallocFunctions{Fjs_malloc: pointer(malloc),
		Fjs_free: pointer(free), Fjs_realloc: pointer(realloc),
		Fjs_malloc_usable_size: pointer(usableSize)}
	return lib.XJS_NewRuntime2(vm.tls, p, vm.id)
}

func malloc(tls *libc.TLS, state uintptr, n lib.Tsize_t) uintptr {
	return realloc(tls, state, 0, n)
}

func free(tls *libc.TLS, state, p uintptr) { realloc(tls, state, p, 0) }

func usableSize(_ *libc.TLS, p uintptr) lib.Tsize_t { return lib.Tsize_t(blockSize(p)) }

// reportEvery is by how many bytes the heap changes between two calls of Config.Resized.
const reportEvery = 256 << 10

// realloc panics at a limit, and never returns NULL for memory that was asked for, except in
// resizeStack.
func realloc(_ *libc.TLS, state, p uintptr, n lib.Tsize_t) uintptr {
	s := at[lib.TJSMallocState](state)
	vm := vms.all[s.Fopaque]
	vm.sampleDepth()
	if vm.isMatcherStack(p, int(n)) {
		return vm.resizeStack(p, int(n))
	}
	if n > 0 {
		vm.poll() // the engine does not poll within functions such as JSON.parse
		if others := vm.mem.used - blockSize(p); uint64(n) > uint64(max(vm.cfg.Memory-others, 0)) {
			panic(ErrMemory)
		}
	}
	if vm.locator.cx != 0 {
		p = vm.locator.resizeBlock(&vm.mem, p, int(n))
	} else {
		p = vm.mem.resizeBlock(p, int(n))
	}
	used := vm.mem.used
	s.Fmalloc_size = lib.Tsize_t(used) // the collector runs by it
	// The engine collects when its heap has grown by half, which may be past the limit. Garbage
	// must not break the VM, so the next collection comes when half of the room is used.
	if vm.rt != 0 {
		vm.noteCollection()
		vm.collectAt = min(vm.collectAt, lib.Tsize_t(used+max((vm.cfg.Memory-used)/2, 1<<20)))
		at[lib.TJSRuntime](vm.rt).Fmalloc_gc_threshold = vm.collectAt
	}
	vm.reportChange()
	return p
}

// noteCollection detects a garbage collection by the threshold that the engine sets after it.
func (vm *VM) noteCollection() {
	if vm.child != nil {
		return
	}
	if next := at[lib.TJSRuntime](vm.rt).Fmalloc_gc_threshold; next != vm.collectAt {
		vm.collectAt, vm.watch.collected = next, true
	}
}

func (vm *VM) reportChange() {
	if used := vm.mem.used; max(used-vm.reported, vm.reported-used) >= reportEvery ||
		vm.child != nil && vm.findOverhead() != vm.overhead {
		vm.reportSize()
	}
}

func (vm *VM) reportSize() {
	if now := vm.findOverhead(); now != vm.overhead {
		vm.overhead = now
		if vm.cfg.Occupied != nil {
			vm.cfg.Occupied(now)
		}
	}
	vm.reported = vm.mem.used
	if vm.cfg.Resized != nil {
		vm.cfg.Resized(vm.reported)
	}
}

// SetMemory changes Config.Memory. If the VM uses more, its next allocation breaks it; on V8,
// the end of its next step does.
func (vm *VM) SetMemory(bytes int) { vm.cfg.Memory = bytes }
