package memory

import (
	"sync"
	"sync/atomic"
	"time"
)

// measureEvery keeps an overloaded node from measuring its memory for each call that it refuses.
const measureEvery = 10 * time.Millisecond

// isolateBytes is the size of the isolates that LimitGarbage saw last. Those of V8 live in child
// processes, so the resident memory omits them.
var isolateBytes atomic.Int64

var measured struct {
	sync.Mutex
	at        time.Time
	footprint footprint
}

// Spare returns by how many bytes a small process may grow before it uses half its memory. The
// other half is for what it cannot refuse, such as the writes of other nodes. Lending that half too
// can get a busy node killed.
//
// Garbage counts as spare: it fills all the room that it gets, even under a light load.
func (l Limits) Spare() int64 {
	measured.Lock()
	defer measured.Unlock()
	if time.Since(measured.at).Abs() >= measureEvery {
		measured.footprint = measureFootprint(isolateBytes.Load())
		measured.at = time.Now()
	}
	return l.spareBeside(measured.footprint)
}

func (l Limits) spareBeside(f footprint) int64 {
	return max(l.Total()/2-f.live-max(f.outside, f.isolates), 0)
}
