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

// stuckStep is how long one step may hold an engine before its waiters count as blocked. Otherwise
// an endless loop in one engine would keep events from all others.
const stuckStep = time.Second

// Engine counts the events that wait for a script engine. Its holder only computes, so they wait
// for a CPU, though the runtime takes them for blocked. The zero value is ready.
type Engine struct {
	mu               sync.Mutex
	waiters, counted int64 // counted is the part of engineWaiters
	stuck            bool
	watch            *time.Timer // runs from the last step's beginning, while several wait
}

// Lock takes the engine's lock.
func (e *Engine) Lock(lock sync.Locker) {
	e.addWaiters(1)
	lock.Lock()
	e.addWaiters(-1)
}

func (e *Engine) addWaiters(n int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.waiters += n
	if n < 0 {
		if e.watch != nil {
			e.watch.Stop()
		}
		e.watch, e.stuck = nil, false
	}
	if e.watch == nil && e.waiters > 1 {
		e.watch = time.AfterFunc(stuckStep, e.markStuck)
	}
	if !e.stuck {
		engineWaiters.Add(e.waiters - e.counted)
		e.counted = e.waiters
	}
}

func (e *Engine) markStuck() {
	e.mu.Lock()
	defer e.mu.Unlock()
	engineWaiters.Add(-e.counted)
	e.counted, e.stuck = 0, true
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
