package resources

import (
	"cmp"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

var (
	budget, bytes, open, opened atomic.Int64
	tempDir                     atomic.Pointer[string]
)

// Usage is the state of the budget.
type Usage struct {
	Budget, Bytes int64
	Open, Opened  int64 // databases: now, and so far
}

// Now returns the state of the budget.
func Now() Usage {
	return Usage{cmp.Or(budget.Load(), defaultBudget()), bytes.Load(), open.Load(), opened.Load()}
}

// SetBudget sets the budget in bytes. 0 means the default.
func SetBudget(n int64) { budget.Store(n) }

// Add notes that the databases have taken bytes more, and that databases more are open.
func Add(moreBytes, databases int64) {
	bytes.Add(moreBytes)
	open.Add(databases)
	opened.Add(max(databases, 0))
}

var defaultBudget = sync.OnceValue(func() int64 {
	return budgetFor(debug.SetMemoryLimit(-1), cgroupLimit(os.DirFS("/")))
})

// noLimit is what Go reports without GOMEMLIMIT.
const noLimit = math.MaxInt64

// budgetFor returns the default budget. SQLite's memory is outside Go's heap, so it must fit
// between Go's limit and that of the cgroup, where Pebble's cache is too.
func budgetFor(goLimit, cgroup int64) int64 {
	n := int64(1 << 30)
	if least := min(goLimit, cgroup); least != noLimit {
		n = least / 4
	}
	if goLimit < cgroup && cgroup != noLimit {
		n = min(n, (cgroup-goLimit)/2)
	}
	return max(n, 32<<20)
}

// cgroupLimit returns the lowest memory limit of the process's cgroup and those above it.
func cgroupLimit(root fs.FS) int64 {
	limit := int64(noLimit)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // other systems have none
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 {
			continue
		}
		top, name := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(fields[1], ","), "memory") { // cgroup v1
			top, name = top+"/memory", "memory.limit_in_bytes"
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

// SetTempDir says where temporary files are made.
func SetTempDir(dir string) { tempDir.Store(&dir) }

// TempFile returns a new file that vanishes when it is closed. It is in the directory of
// SetTempDir, or else in that of the system.
func TempFile() (f *os.File, err error) {
	if dir := tempDir.Load(); dir != nil {
		f, _ = os.CreateTemp(*dir, ".sql-*")
	}
	if f == nil {
		f, err = os.CreateTemp("", ".ringfence-sql-*")
	}
	if err == nil {
		_ = os.Remove(f.Name()) // so that not even kill -9 leaves it behind
	}
	return f, err
}
