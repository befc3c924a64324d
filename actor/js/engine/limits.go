package engine

import (
	"syscall"
	"time"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
	"modernc.org/memory"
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
	return realloc(tls, state, 0,
		n)
}

func free(tls *libc.TLS, state, p uintptr) { realloc(tls, state, p, 0) }

func usableSize(_ *libc.TLS, p uintptr) lib.Tsize_t {
	return lib.Tsize_t(memory.UintptrUsableSize(p))
}

// realloc panics at the limit, and never returns NULL for memory that was asked for.
func realloc(_ *libc.TLS, state, p uintptr, n lib.Tsize_t) uintptr {
	s := at[lib.TJSMallocState](state)
	vm := vms.all[s.Fopaque]
	vm.sampleDepth()
	others := vm.used - memory.UintptrUsableSize(p)
	if n > 0 && uint64(n) > uint64(max(vm.cfg.Memory-others, 0)) {
		panic(ErrMemory)
	}
	p, err := vm.mem.UintptrRealloc(p, int(n))
	if err != nil {
		panic(ErrMemory)
	}
	vm.used = others + memory.UintptrUsableSize(p)
	s.Fmalloc_size = lib.Tsize_t(vm.used) // the collector runs by it
	// The engine collects when its heap has grown by half, which may be past the limit. Garbage
	// must not break the VM, so the next collection comes when half of the room is used.
	if vm.rt != 0 {
		next := &at[lib.TJSRuntime](vm.rt).Fmalloc_gc_threshold
		*next = min(*next, lib.Tsize_t(vm.used+max((vm.cfg.Memory-vm.used)/2, 1<<20)))
	}
	return p
}

// stopwatch measures a step. It begins at the engine's first poll, so that short steps read no
// clock.
type stopwatch struct {
	limit time.Duration // 0: none
	spent time.Duration
	last  int64
	calls int // of Funcs
}

// After unwatchedCalls, each call of a Func is a poll too. The engine counts it as one operation,
// so a loop around one that takes a second would else run for hours. A Func may wait for the disk,
// which is no CPU time, so these polls allow leastForCalls even if the limit is lower.
const (
	unwatchedCalls = 8
	leastForCalls  = 250 * time.Millisecond
)

// longestPoll is the most that counts between two polls, because the clock may be set.
const longestPoll = 5 * time.Second

// interrupt is the engine's callback after some thousand operations.
func interrupt(_ *libc.TLS, _, id uintptr) int32 {
	vm := vms.all[id]
	vm.sampleDepth()
	if vm.cfg.Stopped != nil && vm.cfg.Stopped() {
		panic(errClosed)
	}
	vm.watch.poll(0)
	return 0
}

// poll panics if the step has taken longer than its limit, and than least.
func (w *stopwatch) poll(least time.Duration) {
	// Not package time: in a test with virtual time, a loop would never end.
	var tv syscall.Timeval
	if w.limit == 0 || syscall.Gettimeofday(&tv) != nil {
		return
	}
	if w.last != 0 {
		w.spent += min(max(time.Duration(tv.Nano()-w.last), 0), longestPoll)
	}
	if w.last = tv.Nano(); w.spent > max(w.limit, least) {
		panic(ErrTime)
	}
}
