package flow

import (
	"runtime"
	"slices"
	"sync"
)

// isPanicking reports whether a panic has called a deferred function that has led here. Only that
// function itself could ask with recover, so this looks at the stack.
func isPanicking() bool {
	var stack [64]uintptr
	return slices.Contains(stack[:runtime.Callers(2, stack[:])], panicSite())
}

// panicSite returns the address from which the runtime calls deferred functions during a panic.
var panicSite = sync.OnceValue(func() (site uintptr) {
	defer func() {
		var caller [1]uintptr
		runtime.Callers(2, caller[:])
		site, _ = caller[0], recover()
	}()
	panic("find the caller")
})
