package engine

import (
	"errors"
	"slices"
	"testing"
)

// newMatchingVM returns a VM with a text s, whose stack would exceed the memory limit.
func newMatchingVM(t *testing.T, most int) (vm *VM, asked *[]int) {
	t.Helper()
	needQuickJS(t)
	vm, _ = newVM(t)
	asked = new([]int)
	vm.cfg.Matching = func(bytes int) bool {
		*asked = append(*asked, bytes)
		return bytes <= most
	}
	_, err := vm.Call("run", `globalThis.s = ["<", "a".repeat(7e5), ">"].join("")`)
	if err != nil {
		t.Fatal(err)
	}
	return vm, asked
}

// The last pattern returns through the whole stack, so each move must have kept it.
var longMatches = []string{
	`/<(.+)>/.test(s)`,
	`s.match(/<(.+)>/)[1].length === 7e5`,
	`s.replace(/a+/g, "") === "<>"`,
	`s.replace(/a+/, () => /a+/.exec(s)[0].length) === "<700000>"`,
	`s.split(/a+/).join() === "<,>"`,
	`[...s.matchAll(/a+/g)].length === 1`,
	`/^(.*)<a/.exec(s)[1] === ""`,
}

func TestLargeStacksAreOutsideTheHeap(t *testing.T) {
	vm, asked := newMatchingVM(t, 1<<30)
	for _, code := range longMatches {
		*asked = nil
		got, err := vm.Call("run", code)
		if got != true || len(*asked) == 0 || (*asked)[len(*asked)-1] != 0 || vm.stack.size != 0 {
			t.Errorf("%s: got %v, %v after %d", code, got, err, *asked)
		}
	}
}

func TestARefusedMatchThrowsAndLeavesNothing(t *testing.T) {
	for _, most := range []int{0, 8 << 20} { // in the heap, and after leaving it
		vm, asked := newMatchingVM(t, most)
		before := vm.Used()
		for _, code := range longMatches {
			got, err := vm.Call("run", "try {"+code+"} catch (e) { e.message }")
			if got != "out of memory in regexp execution"+limitAdvice ||
				(*asked)[len(*asked)-1] != 0 || vm.Used() > before+256<<10 {
				t.Errorf("%s: got %v, %v with %d bytes more", code, got, err, vm.Used()-before)
			}
		}
	}
}

func TestABreakFreesTheStack(t *testing.T) {
	vm, asked := newMatchingVM(t, 1<<30)
	vm.cfg.Stopped = func() bool { return len(*asked) > 0 }
	err := vm.Step(0, "run", `/(a+)+b/.test(s)`)
	if !errors.Is(err, ErrBroken) || slices.Index(*asked, 0) != len(*asked)-1 || len(*asked) < 2 {
		t.Errorf("got %v after %d", err, *asked)
	}
}

func TestOtherGrowingBlocksStayInTheHeap(t *testing.T) {
	vm, asked := newMatchingVM(t, 1<<30)
	_, err := vm.Call("run", `/a+/.test(s.slice(0, 1e5)); const a = []; for (;;) a.push(0)`)
	if !errors.Is(err, ErrMemory) || len(*asked) > 0 {
		t.Errorf("got %v after %d", err, *asked)
	}
}
