package cpu

import (
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/queue"
)

// engineWaiters belongs to the process, as the runtime's count of runnable goroutines does.
var engineWaiters atomic.Int64

// LockEngine locks the mutex of a script engine. Its holder only computes, so those who wait for it
// wait for a CPU, though the runtime counts them as blocked.
func LockEngine(mu sync.Locker) {
	engineWaiters.Add(1)
	mu.Lock()
	engineWaiters.Add(-1)
}

// censusPause spares the scheduler, whose lock each count takes.
const censusPause = 100 * time.Microsecond

// census counts the goroutines that wait for a CPU.
type census struct {
	samples [2]metrics.Sample
	next    time.Duration
}

func (c *census) countCrowd(now time.Duration) queue.Crowd {
	if now >= c.next {
		c.next = now + censusPause
		c.samples[0].Name = "/sched/gomaxprocs:threads"
		c.samples[1].Name = "/sched/goroutines/runnable:goroutines"
		metrics.Read(c.samples[:])
	}
	return queue.Crowd{CPUs: int(c.samples[0].Value.Uint64()),
		Runnable: int(c.samples[1].Value.Uint64()), AtEngines: int(engineWaiters.Load())}
}
