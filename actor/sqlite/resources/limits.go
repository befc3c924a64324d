package resources

import "github.com/ringfence/ringfence/ring/util/memory"

// ReadMemoryLimits returns GOMEMLIMIT, and the memory of the container or else of the machine. A
// limit that is not set or not known is math.MaxInt64.
func ReadMemoryLimits() (goLimit, total int64) {
	limits := memory.ReadLimits()
	return limits.Go, limits.Total()
}

// ReadResident returns the physical memory that the process uses, or 0 if that is not known.
func ReadResident() int64 { return memory.ReadResident() }
