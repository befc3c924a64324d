package engine

import (
	"os"

	"modernc.org/memory"
)

// heap has the memory of one VM, and counts the part of it that can be resident.
//
// Package memory gives a large block a region of 64 KiB or a higher power of two, but the system
// provides only the pages that are touched. So a large block has a header with its size in whole
// pages, and the engine never learns of the rest of the region: the block's tail.
type heap struct {
	memory.Allocator
	used int
	peak int // of used, since the last trim

	// tails has the lengths of the tails that an earlier block of the region may have touched.
	tails     map[uintptr]int
	tailBytes int
}

const (
	maxSmall    = 16 << 10 // the largest block that shares its region with others
	blockHeader = 16       // keeps the alignment

	// Memory that is not counted returns to the system above these amounts. Doing so at once would
	// cost system calls and page faults for each temporary buffer.
	maxTailBytes = 2 << 20
	maxFreeBytes = 8 << 20
)

var pageSize = uintptr(os.Getpagesize())

// blockSize returns how many bytes the engine may use at p, which may be 0.
func blockSize(p uintptr) int {
	if n := memory.UintptrUsableSize(p); n <= maxSmall {
		return n
	}
	return *at[int](p - blockHeader)
}

// largeCapacity returns the size to which a large block can grow in place.
func largeCapacity(p uintptr) int { return memory.UintptrUsableSize(p-blockHeader) - blockHeader }

// resizeBlock is C's realloc. It panics if the system has no memory.
func (h *heap) resizeBlock(p uintptr, n int) (moved uintptr) {
	old := blockSize(p)
	switch {
	case n == 0:
	case old <= maxSmall && n <= old:
		return p
	case old > maxSmall && n > maxSmall && n <= largeCapacity(p):
		h.forgetTail(p)
		h.used += h.setLargeSize(p, n) - old
		h.peak = max(h.peak, h.used)
		return p
	default:
		moved = h.allocateBlock(n)
	}
	if p != 0 {
		copy(bytesAt(moved, n), bytesAt(p, old))
		h.freeBlock(p, old)
	}
	return moved
}

func (h *heap) allocateBlock(n int) uintptr {
	header := 0
	if n > maxSmall {
		header = blockHeader
	}
	p, err := h.UintptrMalloc(header + n)
	if err != nil {
		panic(ErrMemory)
	}
	p += uintptr(header)
	if header > 0 {
		h.setLargeSize(p, n)
	}
	h.used += blockSize(p)
	h.peak = max(h.peak, h.used)
	return p
}

func (h *heap) freeBlock(p uintptr, size int) {
	h.used -= size
	if size > maxSmall {
		h.forgetTail(p)
		p -= blockHeader
	}
	_ = h.UintptrFree(p) // it fails only for foreign memory
}

// setLargeSize lets a large block end at the first page boundary after n bytes.
func (h *heap) setLargeSize(p uintptr, n int) (size int) {
	size = int((p+uintptr(n)+pageSize-1)&^(pageSize-1) - p)
	*at[int](p - blockHeader) = size
	if tail := largeCapacity(p) - size; tail > 0 {
		if h.tails == nil {
			h.tails = map[uintptr]int{}
		}
		h.tails[p] = tail
		if h.tailBytes += tail; h.tailBytes > maxTailBytes {
			h.releaseTails()
		}
	}
	return size
}

func (h *heap) forgetTail(p uintptr) {
	h.tailBytes -= h.tails[p]
	delete(h.tails, p)
}

// releaseTails returns the tails to the system. Otherwise texts of 17 KB that reuse the regions of
// larger ones would occupy three times the memory that is counted.
func (h *heap) releaseTails() {
	for p, n := range h.tails {
		releasePages(p+uintptr(blockSize(p)), n)
	}
	clear(h.tails)
	h.tailBytes = 0
}

// trimHeap returns free memory to the system. Unlike Collect, it does not look for garbage.
func (vm *VM) trimHeap() {
	vm.mem.releaseTails()
	_ = vm.mem.Trim() // it only unmaps its own regions
	vm.mem.peak = vm.mem.used
}
