package engine

// deepCalls is the nesting of calls that takes about 128 KiB of a goroutine's stack.
const deepCalls = 128

// sampleDepth runs at each poll and each allocation.
func (vm *VM) sampleDepth() {
	if vm.tls.StackSlots() > deepCalls {
		vm.deep = true
	}
}

// TakeDeep reports whether JavaScript was seen to nest its calls deeply since the last TakeDeep.
func (vm *VM) TakeDeep() (deep bool) {
	deep, vm.deep = vm.deep, false
	return deep
}
