package memory

import (
	"cmp"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// NoLimit stands for a limit that is not set, or not known.
const NoLimit = math.MaxInt64

// Limits are those of the process, in bytes. Only Linux reports Cgroup, Machine and High.
type Limits struct {
	Go      int64 // GOMEMLIMIT
	Cgroup  int64
	Machine int64 // physical memory
	High    int64 // the cgroup's memory.high, or 0
}

// Total returns the size at which the system ends the process.
func (l Limits) Total() int64 { return min(l.Cgroup, l.Machine) }

// Unthrottled returns the size above which the system slows the process down, or ends it.
//
// It sizes only what refuses no work, such as garbage and caches. A process may exceed memory.high,
// for example with swap, so pools that shrank with it would shed load that fits today.
func (l Limits) Unthrottled() int64 { return min(l.Total(), cmp.Or(l.High, NoLimit)) }

// ReadLimits returns the limits as they were at its first call, because a process with Workers
// changes Go's limit later.
var ReadLimits = sync.OnceValue(func() Limits {
	root := os.DirFS("/")
	return Limits{Go: debug.SetMemoryLimit(-1), Cgroup: readCgroupLimit(root),
		Machine: readMachineSize(root), High: readCgroupHigh(root)}
})

// ReadResident returns the physical memory that the process uses, without mapped files. It returns
// 0 if the system does not report that.
func ReadResident() int64 {
	text, _ := os.ReadFile("/proc/self/statm")
	var size, resident, shared int64
	if _, err := fmt.Sscan(string(text), &size, &resident, &shared); err != nil {
		return 0
	}
	return (resident - shared) * int64(os.Getpagesize())
}

func readMachineSize(root fs.FS) int64 {
	text, _ := fs.ReadFile(root, "proc/meminfo")
	var kib int64
	if _, err := fmt.Sscanf(string(text), "MemTotal: %d kB", &kib); err != nil {
		return NoLimit
	}
	return kib << 10
}

func readCgroupLimit(root fs.FS) int64 {
	return readLowest(root, "memory.max", "memory.limit_in_bytes")
}

// readCgroupHigh returns what systemd's MemoryHigh= sets, or 0. Only cgroup v2 has it.
func readCgroupHigh(root fs.FS) int64 {
	if high := readLowest(root, "memory.high", "memory.high"); high != NoLimit {
		return high
	}
	return 0
}

// readLowest returns the lowest value of a limit in the process's cgroup and those above it. v2 and
// v1 are the names of its file in the two versions of cgroups.
func readLowest(root fs.FS, v2, v1 string) int64 {
	limit := int64(NoLimit)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems have none
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		top, name := "sys/fs/cgroup", v2
		if slices.Contains(strings.Split(fields[1], ","), "memory") { // cgroup v1
			top, name = top+"/memory", v1
		} else if fields[1] != "" {
			continue
		}
		for dir := path.Clean("/" + fields[2]); ; dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, path.Join(top, dir, name))
			// No limit is "max" in v2, and a number near 2⁶³ in v1.
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil &&
				n < 1<<62 {
				limit = min(limit, n)
			}
			if dir == "/" {
				break
			}
		}
	}
	return limit
}
