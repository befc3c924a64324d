package bench_test

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/bench"
)

// memory is a system that counts in memory.
type memory struct{ n atomic.Int64 }

func (m *memory) Do(context.Context, bench.Op) error { m.n.Add(1); return nil }
func (m *memory) Close() error                       { return nil }

func ExampleDrive() {
	var m memory
	load := bench.Load{Callers: 1, Limit: 1000}
	r, err := bench.Drive(context.Background(), &m, load, bench.Hooks{})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(r.Ops, "operations,", len(r.Errors), "kinds of errors")
	// Output: 1000 operations, 0 kinds of errors
}
