package resources

import (
	"cmp"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/ring/util/memory"
)

var (
	budget, bytes, open, opened atomic.Int64
	tempDir                     atomic.Pointer[string]
	tempRoom                    atomic.Pointer[func(bytes uint64) bool]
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
	limits := memory.ReadLimits()
	return budgetFor(limits.Go, limits.Cgroup)
})

const noLimit = memory.NoLimit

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

// SetTempDir says where temporary files are made.
func SetTempDir(dir string) { tempDir.Store(&dir) }

// SetTempRoom says how to learn whether the disk of the temporary files can spare some bytes.
func SetTempRoom(has func(bytes uint64) bool) { tempRoom.Store(&has) }

// HasTempRoom reports whether the temporary files may grow by some bytes.
func HasTempRoom(bytes uint64) bool {
	has := tempRoom.Load()
	return has == nil || (*has)(bytes)
}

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
