package cpu

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/internal/cpu/queue"
)

const (
	lookPause = time.Millisecond // between two looks at the crowd
	// After this long an usher lets all other goroutines run. Goroutines that wake each other
	// would otherwise keep their CPU until they are preempted.
	usherSlice = 2 * time.Millisecond
)

// Gate is where the events of a node wait for a CPU. It is safe for concurrent use. It has
// goroutines only while events wait.
type Gate struct {
	began      time.Time
	passed     atomic.Int64 // events that did not have to wait
	nextLook   atomic.Int64
	shortUntil atomic.Int64
	ended      chan struct{} // tells an usher that the crowd may have shrunk

	mu       sync.Mutex
	census   census
	detector queue.Detector
	queue    queue.Queue
	ushers   int
}

// NewGate returns an open Gate.
func NewGate() *Gate { return &Gate{began: time.Now(), ended: make(chan struct{}, 1)} }

func (g *Gate) clock() time.Duration { return time.Since(g.began) }

// IsShort reports whether an event that is about to compute must call Await first.
func (g *Gate) IsShort() bool {
	now := g.clock()
	if int64(now) < g.shortUntil.Load() {
		return true
	}
	passed, next := g.passed.Add(1), g.nextLook.Load()
	if int64(now) < next || !g.nextLook.CompareAndSwap(next, int64(now+lookPause)) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	isVirtual := g.clock() == now
	if isVirtual || !g.detector.FindsShortage(g.census.countCrowd(now), passed, now) {
		return false
	}
	g.AssumeShortage(queue.Memory)
	return true
}

// AssumeShortage makes IsShort report true for a while.
func (g *Gate) AssumeShortage(d time.Duration) { g.shortUntil.Store(int64(g.clock() + d)) }

// Pass belongs to an event that has waited at a Gate.
type Pass struct {
	gate   *Gate
	ticket queue.Ticket
	called chan chan struct{} // gets the channel of an usher, or nil for a refusal
}

func (g *Gate) newPass(k queue.Key) *Pass {
	p := &Pass{gate: g, called: make(chan chan struct{}, 1)}
	p.ticket.Key, p.ticket.Data = k, p
	return p
}

// Await waits until an event may begin. budget is the time until its deadline, or 0 if it must not
// be refused. If it is refused, the Pass is nil, and it should come again after retryAfter.
func (g *Gate) Await(k queue.Key, budget time.Duration) (_ *Pass, retryAfter time.Duration) {
	p := g.newPass(k)
	p.ticket.Budget = budget
	if !p.awaitUsher() {
		return nil, p.ticket.RetryAfter
	}
	return p, 0
}

// Resume waits until an event that was blocked may compute again. Without it, all events that begin
// with a call to another object would compute at once.
func (g *Gate) Resume(k queue.Key) {
	p := g.newPass(k)
	p.ticket.Resumes = true
	p.awaitUsher()
}

// End says that the event has ended. p may be nil.
func (p *Pass) End() {
	if p != nil {
		p.gate.mu.Lock()
		defer p.gate.mu.Unlock()
		p.gate.queue.End(&p.ticket, p.gate.clock())
		select {
		case p.gate.ended <- struct{}{}:
		default:
		}
	}
}

func (p *Pass) awaitUsher() bool {
	g := p.gate
	g.mu.Lock()
	now := g.clock()
	patience := g.queue.Add(&p.ticket, now)
	if g.ushers < g.census.countCrowd(now).CPUs {
		g.ushers++
		go g.runUsher()
	}
	g.mu.Unlock()
	if p.ticket.Budget > 0 {
		defer time.AfterFunc(patience, p.expire).Stop()
	}
	usher := <-p.called
	if usher != nil {
		usher <- struct{}{} // it is now the next goroutine on this CPU
	}
	return usher != nil
}

func (p *Pass) expire() {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	if p.gate.queue.Expire(&p.ticket, p.gate.clock()) {
		p.called <- nil
	}
}

// runUsher wakes one event after the other, until none waits.
func (g *Gate) runUsher() {
	woken := make(chan struct{}, 1)
	for {
		verdict, served := g.serveSlice(woken)
		switch {
		case served:
			// Also if no event waits: those that are runnable must queue up behind this usher.
			runtime.Gosched()
		case verdict == queue.Hold:
			select {
			case <-g.ended:
			case <-time.After(lookPause):
			}
		default:
			return
		}
	}
}

// serveSlice serves events for usherSlice at most. If it finds none, it signs the usher off.
func (g *Gate) serveSlice(woken chan struct{}) (verdict queue.Verdict, served bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.clock()
	for end := now + usherSlice; now < end; served = true {
		var t *queue.Ticket
		t, verdict = g.queue.Next(g.census.countCrowd(now), now)
		if verdict == queue.Hold || t != nil && t.HasWaitedLong(now) {
			g.shortUntil.Store(int64(now + queue.Memory))
		}
		if t == nil {
			break
		}
		p := t.Data.(*Pass)
		if verdict == queue.Refuse {
			p.called <- nil
			continue
		}
		g.mu.Unlock()
		p.called <- woken
		<-woken
		back := g.clock()
		g.mu.Lock()
		g.queue.NoteYield(t, back)
		now = g.clock()
	}
	if verdict == queue.Empty && !served {
		g.ushers--
	}
	return verdict, served
}

// Stats returns the state of the queue.
func (g *Gate) Stats() queue.Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.queue.Stats(g.clock())
}
