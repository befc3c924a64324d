package engine

// A child reports the size of its heap after each order. That includes garbage, so Go orders a
// collection before it lets the size have a consequence. Within a step only the size of the whole
// process is checked, against a higher limit.

// childOverhead is about the private memory of a child with an empty heap.
const childOverhead = 16 << 20

// dataCheckEvery is the number of short steps after which the size of the process is checked. It
// shows what the heap hides, such as the memory of a WebAssembly module that exports none.
const dataCheckEvery = 64

// childMemory has the sizes of a child, in bytes.
type childMemory struct {
	limit       int // Config.Memory at the start
	heap, young int // as last reported
	unreported  int // see VM.NoteGrowth
	live        int // the VM's size after the last collection
	collected   int // see VM.Collected
	baseData    int // the data size after the start; 0 before, or if the system does not tell
	unchecked   int // steps since the last check of the data size

	arriving *Native // the child does not have it yet
}

// findMaxData returns by how much the process may grow. A step may use twice the limit; the rest is
// for young objects, garbage and compiled code.
func (m *childMemory) findMaxData() int { return 2*m.limit + 128<<20 }

// limitData also sets the kernel's limit, for what happens between two checks.
func (c *child) limitData() {
	if c.baseData = c.ReadDataSize(); c.baseData > 0 {
		c.LimitDataSize(c.baseData + 3*c.findMaxData())
	}
}

func (c *child) isTooLarge() bool {
	c.unchecked = 0 // the process of a sandbox has a guard instead, and no baseData
	return c.baseData > 0 && c.ReadDataSize()-c.baseData > c.findMaxData()
}

func (vm *VM) noteHeap(heap, young int) {
	c := vm.child
	heap = min(max(heap, 0), c.findMaxData()) // a negative size would make room in the budget
	vm.mem.used += heap - c.heap
	c.unreported = 0
	c.heap, c.young, c.live = heap, young, min(c.live, vm.mem.used)
}

// settleHeap follows each step. It returns the error of a broken VM.
func (vm *VM) settleHeap() error {
	return vm.guard(func() error {
		if vm.isSandbox() {
			return vm.settleSandbox()
		}
		c, used := vm.child, vm.mem.used
		// V8 by itself would let garbage fill half of its limit.
		due := used > c.live+max(c.live/2, c.limit/4) || used > vm.cfg.Memory ||
			used > c.live+reportEvery && vm.cfg.Crowded != nil && vm.cfg.Crowded(used)
		// The child is beyond this step. The size has its consequences after the last that is ahead.
		c.unchecked++
		c.collected = 0
		if c.ahead > 0 {
			return nil
		}
		if due || c.unchecked >= dataCheckEvery && c.isTooLarge() {
			if err := vm.collectChild(); err != nil {
				return err
			}
			c.collected = max(used-vm.mem.used, 0)
			if vm.mem.used > vm.cfg.Memory || c.isTooLarge() {
				panic(ErrMemory)
			}
		}
		vm.reportChange()
		return nil
	})
}

// Collected returns the bytes that a collection has freed at the end of the last step. It is 0 on
// QuickJS, which frees most garbage at once.
func (vm *VM) Collected() int {
	if vm.child == nil {
		return 0
	}
	return vm.child.collected
}

// collectChild collects garbage. If V8 has begun to mark by itself, a collection only finishes
// that, and keeps all that was allocated meanwhile. So a second one must confirm a large growth, or
// garbage would break the VM.
func (vm *VM) collectChild() error {
	c := vm.child
	if vm.isSandbox() {
		_, err := vm.ask(opCollect)
		c.Measure()
		return err
	}
	plausible := min(c.live+c.limit/16, vm.cfg.Memory)
	if err := vm.collectOnce(); err != nil || vm.mem.used <= plausible {
		return err
	}
	return vm.collectOnce()
}

// collectOnce orders a collection. The finalizers of natives run only in a later step, so it
// searches for those that are unused if they have much memory.
func (vm *VM) collectOnce() error {
	c := vm.child
	searches := vm.mem.used-c.heap > c.limit/16 && len(vm.natives.open) > 0
	result, err := vm.ask(opCollect, searches)
	if keys, ok := result.([]any); ok {
		used := map[uintptr]bool{}
		for i := range keys {
			used[uintptr(Args(keys).Int(i))] = true
		}
		for key, n := range vm.natives.open {
			if !used[key] && n != c.arriving {
				n.Close()
			}
		}
	}
	c.live = vm.mem.used
	return err
}

// findOverhead returns the bytes that the VM occupies besides its heap.
func (vm *VM) findOverhead() int {
	if vm.child == nil || vm.closed {
		return 0
	}
	if vm.isSandbox() {
		return vm.child.findHidden()
	}
	return childOverhead + vm.child.young
}
