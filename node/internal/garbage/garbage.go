package garbage

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	slack = 32 << 20 // by which the heap may grow, or a small one would be collected all the time
	// leastPercent bounds the collector's work once the live data has reached the ceiling.
	leastPercent = 25
)

// choosePercent returns the GOGC that keeps the heap below ceiling. It is never above usual.
func choosePercent(usual int, live, ceiling uint64) int {
	room := ceiling - min(live, ceiling)
	return min(max(int(100*room/max(live, 1)), leastPercent), usual)
}

// restraint is the state of the process, which has one collector.
var restraint struct {
	sync.Mutex
	holders  int
	usual    int // GOGC before the first holder
	ceiling  uint64
	watching bool // adjust runs after the next collection
}

// Restrain keeps the heap from growing with garbage, until release is called.
func Restrain() (release func()) {
	r := &restraint
	r.Lock()
	defer r.Unlock()

	if r.holders++; r.holders == 1 {
		r.usual = int(int32(read("/gc/gogc:percent")))
		r.ceiling = slack + read("/memory/classes/heap/objects:bytes") +
			read("/memory/classes/heap/free:bytes")
		limit()
	}
	watch()

	return sync.OnceFunc(func() {
		r.Lock()
		defer r.Unlock()
		if r.holders--; r.holders == 0 {
			debug.SetGCPercent(r.usual)
		}
	})
}

// watch has adjust called after the next collection. Call it with the lock held.
func watch() {
	if !restraint.watching {
		restraint.watching = true
		runtime.AddCleanup(new([32]byte), func(struct{}) { adjust() }, struct{}{})
	}
}

func adjust() {
	r := &restraint
	r.Lock()
	defer r.Unlock()

	r.watching = false
	if r.holders > 0 {
		limit()
		watch()
	}
}

// limit sets GOGC for the present live data. Call it with the lock held.
func limit() {
	debug.SetGCPercent(choosePercent(restraint.usual, read("/gc/heap/live:bytes"), restraint.ceiling))
}

func read(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
