package engine

import lib "modernc.org/libquickjs"

// CountOperations returns how many function calls and jumps all VMs on QuickJS have run, or
// more if the watchdog has alerted a step. It is for tests of costs, and no VM may run meanwhile.
//
// Allocations cannot be counted instead, because QuickJS serves small ones from its own arenas.
func CountOperations() int {
	vms.Lock()
	defer vms.Unlock()
	n := vms.closedOperations
	for _, vm := range &vms.all {
		if vm != nil {
			n += vm.operations()
		}
	}
	return n
}

func (vm *VM) operations() int {
	if vm.cx == 0 {
		return 0
	}
	untilInterrupt := int(at[lib.TJSContext](vm.cx).Finterrupt_counter)
	return vm.watch.interrupts*lib.MJS_INTERRUPT_COUNTER_INIT - untilInterrupt
}
