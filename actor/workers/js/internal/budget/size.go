package budget

import "github.com/ringfence/ringfence/ring/util/memory"

// Default returns the default size of a budget. The rest of the memory is for the node's own work,
// SQL, and Go's garbage. An isolate must be able to reach its own limit in any case.
func Default(l memory.Limits, isolate int) int {
	n := min(l.Total()/3, l.Go/2)
	if min(l.Total(), l.Go) == memory.NoLimit {
		n = 1 << 30
	}

	// Idle instances must go before the system throttles the process. A third of memory.high would
	// refuse work that fits below it.
	n = min(n, l.Unthrottled())
	return max(int(n), 2*isolate)
}
