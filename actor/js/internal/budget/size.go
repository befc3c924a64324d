package budget

import "github.com/ringfence/ringfence/actor/internal/memory"

// Default returns the default size of a budget. The rest of the memory is for the node's own work,
// SQL, and Go's garbage. An isolate must be able to reach its own limit in any case.
func Default(l memory.Limits, isolate int) int {
	n := min(l.Total()/3, l.Go/2)
	if min(l.Total(), l.Go) == memory.NoLimit {
		n = 1 << 30
	}
	return max(int(n), 2*isolate)
}

// footprint is the memory that a process uses, in bytes.
type footprint struct {
	isolates int64
	outside  int64 // all that Go does not manage: isolates, SQLite, the database's cache
	live     int64 // all that Go manages and cannot free
}

// chooseGoLimit returns the memory limit for Go's collector. Go does not see the isolates, and
// would fill their room with garbage. The limit stays above the live memory, or the collector would
// run all the time. A fifth stays free, since a cgroup also counts socket buffers and the binary.
func chooseGoLimit(l memory.Limits, f footprint) int64 {
	n := min(l.Go-f.isolates, l.Total()/10*8-max(f.outside, f.isolates))
	return min(max(n, f.live+f.live/4+32<<20), l.Go)
}
