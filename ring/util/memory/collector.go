package memory

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const checkEvery = 250 * time.Millisecond

// LimitGarbage keeps adjusting Go's memory limit until ctx ends: see chooseGoLimit. isolates
// returns the bytes of all JavaScript isolates. A process runs it once at a time.
func LimitGarbage(ctx context.Context, isolates func() int64) {
	limits := ReadLimits()
	defer debug.SetMemoryLimit(limits.Go)
	defer isolateBytes.Store(0)
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for last := limits.Go; ctx.Err() == nil; {
		f := measureFootprint(isolates())
		isolateBytes.Store(f.isolates)

		// Setting the limit stops the world, so small changes are left out.
		if n := chooseGoLimit(limits, f); max(n-last, last-n) > last/64 {
			debug.SetMemoryLimit(n)
			last = n
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func measureFootprint(isolates int64) footprint {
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
	return footprint{isolates: isolates, outside: ReadResident() - managed,
		live: managed - free - garbage}
}

// footprint is the memory that a process uses, in bytes.
type footprint struct {
	isolates int64
	outside  int64 // all that Go does not manage: isolates, SQLite, the database's cache
	live     int64 // all that Go manages and cannot free
}

// chooseGoLimit returns the memory limit for Go's collector. Go does not see the isolates, and
// would fill their room with garbage. The limit stays above the live memory, or the collector would
// run all the time. A part stays free, since a cgroup also counts socket buffers and the binary.
func chooseGoLimit(l Limits, f footprint) int64 {
	tenths, slack := int64(8), f.live/4+32<<20
	if l.IsSmall() { // a few large values would fill a fifth before a collection ends
		tenths, slack = 7, f.live/16+16<<20
	}

	allowed := l.Go
	if allowed < ample { // for the same reason
		allowed -= allowed / 5
	}

	n := min(allowed-f.isolates, l.Unthrottled()/10*tenths-max(f.outside, f.isolates))
	return min(max(n, f.live+slack), l.Go)
}
