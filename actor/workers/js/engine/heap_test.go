package engine

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"testing"
)

func TestLargeBlocksCountAsTheirSize(t *testing.T) {
	for _, size := range []int{17_000, 33_000, 64 << 10, 1 << 20, 9 << 20} {
		var h heap
		h.resizeBlock(0, size)
		if h.used < size || h.used >= size+int(pageSize) {
			t.Errorf("%d bytes count as %d", size, h.used)
		}
		_ = h.Close()
	}
}

func TestBlocksKeepTheirContents(t *testing.T) {
	var h heap
	defer h.Close()
	var blocks [64]uintptr
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 3000 {
		i, n := r.IntN(len(blocks)), max(1<<r.IntN(18)+r.IntN(129)-64, 0)
		kept := min(n, blockSize(blocks[i]))
		blocks[i] = h.resizeBlock(blocks[i], n)
		b, fill := bytesAt(blocks[i], blockSize(blocks[i])), []byte{byte(i + 1)}
		if len(b) < n || bytes.Count(b[:kept], fill) != kept {
			t.Fatalf("round %d: a block of %d bytes is short or damaged", round, n)
		}
		copy(b, bytes.Repeat(fill, len(b)))
		if round%50 == 0 {
			h.releaseTails()
		}
	}
	for _, p := range blocks {
		h.resizeBlock(p, 0)
	}
	if h.used != 0 || h.tailBytes != 0 {
		t.Errorf("an empty heap counts %d bytes, and %d of tails", h.used, h.tailBytes)
	}
}

func TestTailsReturnToTheSystem(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux zeroes the pages that it takes back")
	}
	var h heap
	defer h.Close()
	var blocks []uintptr
	for range 100 {
		p := h.resizeBlock(0, 60_000)
		copy(bytesAt(p, 60_000), bytes.Repeat([]byte{1}, 60_000))
		h.resizeBlock(p, 0)
		blocks = append(blocks, h.resizeBlock(0, 17_000))
	}
	resident := 0
	for _, p := range blocks {
		resident += bytes.Count(bytesAt(p, largeCapacity(p)), []byte{1})
	}
	if resident > h.used+maxTailBytes {
		t.Errorf("%d bytes are resident, and %d counted", resident, h.used)
	}
}

func TestResizedFollowsTheHeap(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	reported := 0
	vm.cfg.Resized = func(used int) { reported = used }
	for _, code := range []string{`globalThis.a = new ArrayBuffer(9e6)`, `a = null`} {
		err := vm.Step(0, "run", code)
		if err != nil || max(reported-vm.Used(), vm.Used()-reported) >= reportEvery {
			t.Errorf("%s: %d of %d bytes are reported, %v", code, reported, vm.Used(), err)
		}
	}
	if vm.mem.peak != vm.Used() {
		t.Error("the freed buffer has not returned to the system")
	}
	vm.Close()
	if reported != 0 {
		t.Errorf("%d bytes are reported after Close", reported)
	}
}
