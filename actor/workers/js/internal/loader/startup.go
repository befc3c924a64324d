package loader

import "time"

// StartupCPU is the CPU time of the top level of small code, as at Cloudflare. The field
// limits.cpuMs does not change it.
const StartupCPU = time.Second

const (
	// parseTime is the further CPU time for each MiB of code, which QuickJS must parse first.
	parseTime = 2 * time.Second
	// briefCPU is the CPU time of a top level that may finish however busy the machine is.
	briefCPU = 200 * time.Millisecond
)

// Startup limits the top level of loaded code. CPU time alone would not do: a child that computes
// for long gets a low priority, and on a busy machine needs minutes to use up one second.
type Startup struct{ CPU, Wall time.Duration }

// FindCPU returns the limit of CPU time for code of a size in bytes.
func (s Startup) FindCPU(size int) time.Duration {
	return s.CPU + min(time.Duration(size)*(parseTime>>20), s.Wall)
}

// IsLate reports whether a top level must end, although it may have CPU time left.
func (s Startup) IsLate(elapsed, cpu time.Duration) bool {
	return elapsed > s.Wall && cpu > briefCPU
}
