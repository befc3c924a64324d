package cpu

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/queue"
)

// runEvents passes n events through a gate, and waits for them.
func runEvents(g *Gate, n int, event func()) {
	var wg sync.WaitGroup
	for range n {
		wg.Go(func() {
			p, _ := g.Await(queue.Key{}, 0)
			defer p.End()
			event()
		})
	}
	wg.Wait()
}

func TestEventsThatWaitForEachOtherAllBegin(t *testing.T) {
	g := NewGate()
	var all sync.WaitGroup
	all.Add(500)
	runEvents(g, 500, func() {
		all.Done()
		all.Wait()
		g.Resume(queue.Key{})
	})
	if s := g.Stats(); s != (queue.Stats{}) {
		t.Errorf("%+v", s)
	}
}

func TestFewEventsComputeAtOnce(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var computing, crowded atomic.Int64
	runEvents(NewGate(), 300, func() {
		if computing.Add(1) > 150 {
			crowded.Add(1)
		}
		for range 20 {
			for began := time.Now(); time.Since(began) < 20*time.Microsecond; {
			}
			runtime.Gosched() // as if it were preempted
		}
		computing.Add(-1)
	})
	if n := crowded.Load(); n > 0 {
		t.Errorf("%d events began while half of all computed", n)
	}
}

func TestVirtualTimeHasNoShortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engineWaiters.Add(1 << 20)
		defer engineWaiters.Add(-1 << 20)
		g := NewGate()
		for range 10 {
			time.Sleep(time.Second)
			if g.IsShort() {
				t.Fatal("events must wait")
			}
		}
	})
}

func TestWaitersOfAnEngineAreAShortage(t *testing.T) {
	var engine sync.Mutex
	var wg sync.WaitGroup
	defer wg.Wait()
	engine.Lock()
	defer engine.Unlock()
	for range 100 * runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			new(Engine).Lock(&engine)
			engine.Unlock()
		})
	}
	for g := NewGate(); !g.IsShort(); time.Sleep(lookPause) {
		if g.clock() > time.Minute {
			t.Fatal("no shortage was found")
		}
	}
}

// slowLock takes a minute to get.
type slowLock struct{}

func (slowLock) Lock()   { time.Sleep(time.Minute) }
func (slowLock) Unlock() {}

func TestWaitersOfAStuckEngineCountAsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e Engine
		for range 5 {
			go e.Lock(slowLock{})
		}
		var got [3]int64
		for i, d := range []time.Duration{stuckStep / 2, stuckStep, time.Hour} {
			time.Sleep(d)
			got[i] = engineWaiters.Load()
		}
		if got != [...]int64{5, 0, 0} {
			t.Errorf("counted %v", got)
		}
	})
}
