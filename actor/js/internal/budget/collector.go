package budget

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/ringfence/ringfence/actor/internal/memory"
)

// LimitGarbage keeps adjusting Go's memory limit until ctx ends: see chooseGoLimit.
func (b *Budget) LimitGarbage(ctx context.Context) {
	limits := memory.ReadLimits()
	defer debug.SetMemoryLimit(limits.Go)
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for last := limits.Go; ctx.Err() == nil; {
		// Setting the limit stops the world, so small changes are left out.
		if n := chooseGoLimit(limits, b.measureFootprint()); max(n-last, last-n) > last/64 {
			debug.SetMemoryLimit(n)
			last = n
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func (b *Budget) measureFootprint() footprint {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	read := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	managed, free, garbage := read(0)-read(1), read(2), read(3)-read(4)
	f := footprint{outside: memory.ReadResident() - managed, live: managed - free - garbage}
	b.mu.Lock()
	defer b.mu.Unlock()
	f.isolates = int64(b.ledger.used[Isolates])
	return f
}
