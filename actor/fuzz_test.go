package actor

import (
	"math"
	"runtime"
	"testing"
)

// allocated returns how many bytes f allocates. It is the least of five runs, because the runtime
// counts for the whole process, and the fuzzer's own goroutines allocate too.
func allocated(f func()) uint64 {
	least := uint64(math.MaxUint64)
	for range 5 {
		var a, b runtime.MemStats
		runtime.ReadMemStats(&a)
		f()
		runtime.ReadMemStats(&b)
		least = min(least, b.TotalAlloc-a.TotalAlloc)
	}
	return least
}

// FuzzParseID checks that a text that is accepted is written in the same way again, and names a
// valid object.
func FuzzParseID(f *testing.F) {
	for _, s := range []string{"Counter/a", "Counter/a/b/ä", "C/", "/k", "9/a", "C_0/\x00",
		"C/\xff"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		id, err := ParseID(s)
		if err != nil {
			if len(err.Error()) > 2000 {
				t.Errorf("an error of %d bytes", len(err.Error()))
			}
			return
		}
		if id.String() != s || id.Validate() != nil || ValidateClass(id.Class) != nil {
			t.Fatalf("%q became %q", s, id)
		}
	})
}
