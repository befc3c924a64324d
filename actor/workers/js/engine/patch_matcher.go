package engine

import (
	"runtime"

	"modernc.org/memory"
)

// The matcher of regular expressions keeps 24 bytes on a stack for each character of a greedy
// repetition, where V8 keeps none. In the heap, that stack would break the VM for a text of 5 MB.
// So a large stack has memory of its own, which Config.Matching grants until the match ends.

// minLargeStack is the size from which a stack leaves the heap. Smaller ones reuse the heap's
// regions, which saves system calls and page faults.
const minLargeStack = 4 << 20

// largeStack is the stack of the running match. A match runs no JavaScript, so a VM has only one.
type largeStack struct {
	memory.Allocator
	block uintptr // 0: no match has a large stack
	size  int
}

// isMatcherStack reports whether the block p, which is about to have n bytes, is a large stack.
func (vm *VM) isMatcherStack(p uintptr, n int) bool {
	return p != 0 && (p == vm.stack.block || n >= minLargeStack && isCalledByMatcher())
}

// isCalledByMatcher reads the goroutine's stack, because the engine passes no purpose to realloc.
func isCalledByMatcher() bool {
	var callers [8]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if frame.Function == "modernc.org/libquickjs._stack_realloc" {
			return true
		}
		if !more {
			return false
		}
	}
}

// resizeStack is realloc for a large stack. It returns NULL if the memory is refused: the matcher
// then frees p, and throws an ordinary error.
func (vm *VM) resizeStack(p uintptr, n int) uintptr {
	if n == 0 {
		vm.freeStack()
		return 0
	}
	vm.poll()

	s := &vm.stack
	if vm.cfg.Matching == nil {
		return 0
	}
	if !vm.cfg.Matching(n) {
		if s.size == 0 { // p is in the heap, so freeStack will not run
			vm.cfg.Matching(0)
		}
		return 0
	}
	filled := s.size
	s.size = n
	if p == s.block && n <= memory.UintptrUsableSize(p) {
		return p
	}

	moved, err := s.UintptrMalloc(n)
	if err != nil {
		panic(ErrMemory)
	}
	if p == s.block {
		movePages(moved, p, filled)
	} else {
		copy(bytesAt(moved, n), bytesAt(p, blockSize(p)))
		vm.mem.resizeBlock(p, 0)
		vm.reportChange()
	}
	s.block = moved
	return moved
}

// movePages copies n bytes, and returns their pages to the system as it goes. Otherwise both copies
// would be resident, which is more than was granted.
func movePages(to, from uintptr, n int) {
	const piece = 1 << 20
	for end := from + uintptr(n); from < end; {
		next := min((from+piece)&^(piece-1), end)
		size := int(next - from)
		copy(bytesAt(to, size), bytesAt(from, size))
		if size == piece {
			releasePages(from, size)
		}
		to, from = to+uintptr(size), next
	}
}

// freeStack returns a large stack to the system, with the blocks that it has outgrown.
func (vm *VM) freeStack() {
	if vm.stack.size == 0 {
		return
	}
	_ = vm.stack.Close() // it only unmaps what it has mapped
	vm.stack = largeStack{}
	vm.cfg.Matching(0)
}
