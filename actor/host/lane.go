package host

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
)

// Lane runs events on the goroutine that delivers them. A short event that can begin at once then
// needs no goroutine switch. Each connection has one lane, used by the goroutine that currently
// reads the connection.
//
// An event may wait after all, or take long. Then the lane calls yield, so that another goroutine
// takes over reading. To keep that rare, a method runs on lanes only while its events are quick
// (pace).
type Lane struct {
	h       *Host
	yield   func()
	running atomic.Pointer[run] // the event on the reading goroutine
	used    atomic.Bool         // an event has run since the last scan
	seen    *run                // running at the last scan; only watch uses it
}

// NewLane registers a new lane; End unregisters it. yield is called while Deliver runs an event
// that waits or takes long. Another goroutine must then deliver the following calls, in order.
// yield may be called on any goroutine, more than once, and late.
func (h *Host) NewLane(yield func()) *Lane {
	l := &Lane{h: h, yield: yield}
	h.watch.mu.Lock()
	defer h.watch.mu.Unlock()
	h.watch.lanes[l] = struct{}{}
	return l
}

// End unregisters the lane. An event may still run on it.
func (l *Lane) End() {
	l.h.watch.mu.Lock()
	defer l.h.watch.mu.Unlock()
	delete(l.h.watch.lanes, l)
}

// Deliver is Host.Deliver, but if the event can begin at once and its method is quick, it runs the
// event before it returns.
func (l *Lane) Deliver(s ring.ShardID, c *Call) {
	a, r := l.h.accept(s, c)
	switch {
	case r == nil:
	case r.method == nil || !r.method.pace.quick():
		l.h.spawn(a, r)
	default:
		l.run(a, r)
	}
}

// run runs one event. A worker runs the following events of the same mailbox.
func (l *Lane) run(a *tenure.Activation, r *run) {
	r.lane.Store(l)
	l.running.Store(r)
	if !l.used.Load() {
		l.used.Store(true)
		l.h.watch.begin()
	}
	defer l.running.CompareAndSwap(r, nil) // the code may end the goroutine
	r.a = a
	next, follows := r.s.end(r, r.exec())
	if r.lane.Swap(nil) != nil {
		r.method.pace.took(time.Duration(r.took.Load()))
	}
	if follows != nil {
		l.h.spawn(next, follows)
	}
}

// waits is called before an event waits for anything. Its lane then yields.
func (r *run) waits() {
	if r.lane.Load() == nil {
		return
	}
	if l := r.lane.Swap(nil); l != nil {
		r.method.pace.waited()
		l.yield()
	}
}

// pace is how long a method's events take on lanes: a moving average in nanoseconds.
type pace struct{ mean atomic.Int64 }

const (
	// Methods below paceQuick run on lanes. To hand them to another goroutine would take about as
	// long.
	paceQuick = 20 * time.Microsecond
	// paceMost caps each sample, because the processor may have been busy with other work.
	paceMost = 200 * time.Microsecond
	// An event that waited counts as paceWaited. So its method is tried again after about 200
	// calls.
	paceWaited = 4 * time.Millisecond
	// Each sample has a weight of 1/paceShare in the average.
	paceShare = 8
)

// quick reports whether the method's events run on lanes. Each call lowers the average of a slow
// method a little, so that the method is tried again.
func (p *pace) quick() bool {
	mean := p.mean.Load()
	if mean < int64(paceQuick) {
		return true
	}
	p.mean.Store(mean - mean/32) // a race can only lose one of these steps
	return false
}

func (p *pace) took(d time.Duration) {
	mean := p.mean.Load()
	p.mean.Store(mean + (int64(min(d, paceMost))-mean)/paceShare)
}

func (p *pace) waited() { p.mean.Store(int64(paceWaited)) }

// watch finds events that have run for too long on a lane. The host does not notice by itself when
// code sleeps or computes.
type watch struct {
	mu    sync.Mutex
	lanes map[*Lane]struct{}
	awake atomic.Bool
	wake  chan struct{}
	done  chan struct{}
}

func (w *watch) init() {
	w.lanes, w.wake, w.done = make(map[*Lane]struct{}), make(chan struct{}, 1), make(chan struct{})
}

// watchTick is the interval between scans while lanes are in use. An event that is running at two
// scans in a row must yield its lane.
const watchTick = 2 * time.Millisecond

// watchRest is the number of idle scans after which scanning stops.
const watchRest = 3

// begin starts scanning, because a lane is in use.
func (w *watch) begin() {
	if !w.awake.Load() && w.awake.CompareAndSwap(false, true) {
		// This never blocks: the channel has capacity 1, and only the goroutine that set awake
		// sends.
		w.wake <- struct{}{}
	}
}

// run scans the lanes until stop is closed.
func (w *watch) run(stop <-chan struct{}) {
	defer close(w.done)
	for {
		select {
		case <-w.wake:
		case <-stop:
			return
		}
		tick := time.NewTicker(watchTick)
		for idle := 0; idle < watchRest; idle++ {
			select {
			case <-tick.C:
			case <-stop:
				tick.Stop()
				return
			}
			if w.scan() {
				idle = 0
			}
		}
		tick.Stop()
		w.awake.Store(false)
		if w.scan() { // a lane was used after the last scan, when awake was still set
			w.begin()
		}
	}
}

// scan makes each lane yield whose event was already running at the last scan. It reports whether a
// lane is used.
func (w *watch) scan() (used bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for l := range w.lanes {
		r := l.running.Load()
		if l.used.Load() || r != nil {
			used = true
			l.used.Store(false)
		}
		if r != nil && r == l.seen {
			r.waits()
		}
		l.seen = r
	}
	return used
}
