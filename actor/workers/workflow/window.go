package workflow

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
)

// growEvery is how often a full window doubles although none of its passes ends.
const growEvery = 2 * time.Second

// window applies a scheduler.Window to the places of one workflow.
type window struct {
	process *Process
	class   string
	resting atomic.Int64 // passes that are in memory, and have no place

	hasEnded atomic.Bool // a pass has, since the last review

	mu        sync.Mutex
	plan      scheduler.Window
	isWatched bool // a timer will call review
}

func (p *Process) windowOf(class string) *window {
	w, ok := p.windows.Load(class)
	if !ok {
		w, _ = p.windows.LoadOrStore(class, &window{process: p, class: class})
	}
	return w.(*window)
}

// isShort reports whether the passes of the workflow have as much memory as they may.
func (w *window) isShort() bool {
	p := w.process
	return p.IsShortOfMemory != nil && p.IsShortOfMemory(p.Table.FindWorkflow(w.class).Target)
}

// load returns the state of the workflow, except for the counts of its places.
func (w *window) load(places seam.Places) scheduler.Load {
	l := scheduler.Load{Now: now(), IsShort: w.isShort()}
	if limit := w.process.Table.FindWorkflow(w.class).ReadWorkflowSettings().Limit; limit > 0 {
		owned, all := places.CountShards()
		l.Cap = scheduler.ShareLimit(limit, owned, all)
	}
	return l
}

// adjust sets the limit of the places. It returns scheduler.Window.Halvings.
func (w *window) adjust(places seam.Places) int { return w.grow(places, 0, w.load(places)) }

// noteEnd is adjust for a pass that is about to free its place.
func (w *window) noteEnd(places seam.Places) {
	w.hasEnded.Store(true)
	w.grow(places, 1, w.load(places))
}

// review is adjust after growEvery.
func (w *window) review(places seam.Places) {
	w.mu.Lock()
	w.isWatched = false
	w.mu.Unlock()

	l := w.load(places)
	l.IsStill = !w.hasEnded.Swap(false)
	w.grow(places, scheduler.MaxWindow, l)
}

func (w *window) grow(places seam.Places, n int, l scheduler.Load) (halvings int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l.Running, l.Waiting = places.Count()
	places.SetLimit(w.plan.Grow(n, l))

	if l.Waiting > 0 && !w.isWatched {
		w.isWatched = true
		time.AfterFunc(growEvery, func() { w.review(places) })
	}
	return w.plan.Halvings()
}

// halve is scheduler.Window.Halve.
func (w *window) halve(places seam.Places, since int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	running, _ := places.Count()
	w.plan.Halve(since, scheduler.Load{Now: now(), Running: running})
}
