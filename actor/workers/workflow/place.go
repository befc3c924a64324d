package workflow

import (
	"context"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// placeTime keeps each wait for a place below the time that the host gives it.
	placeTime = 10 * time.Minute
	// turnTime is how long a pass keeps its place through short waits while others have none.
	turnTime = 5 * time.Second

	// maxResting is how many passes of a workflow may rest in memory. The host bounds the passes of
	// a class, so more would keep all other runs from beginning.
	maxResting = 2048
	// restReview is how often a resting pass looks whether others need its memory.
	restReview = 10 * time.Second
)

// place is the right of a pass to run, within the window of its workflow. A pass has one place for
// all its steps, so that nested ones never wait for one.
type place struct {
	object *object
	window *window
	all    seam.Places

	granted   seam.Place // nil while the pass has none
	since     time.Time  // of that
	halvings  int        // see scheduler.Window.Halve
	isResting bool
	code      *program.Pass // nil until the pass begins
}

func (o *object) newPlace() *place {
	return &place{object: o, window: o.process.windowOf(o.state.ID().Class), all: o.host.Places()}
}

// take waits for the place, and reports whether it is granted. Call release in any case.
func (p *place) take(ctx context.Context) (bool, error) {
	o := p.object
	p.halvings = p.window.adjust(p.all)
	request := o.host.Run().RequestPlace()

	givesUp := o.givesWay(ctx, false)
	if p.isResting { // giving up would suspend its attempts
		givesUp = o.mustLeave(false)
	}

	var err error
	if !request.IsGranted() && !givesUp {
		p.window.adjust(p.all) // so that it watches the queue
		err = p.await(ctx, request)
		p.halvings = p.window.adjust(p.all)
	}
	if err != nil || !request.IsGranted() {
		request.Release()
		return false, err
	}

	p.endRest()
	p.granted, p.since = request, time.Now()
	return true, nil
}

// await returns when the request is decided, or the pass must give it up. A resting pass does that
// if memory is short: the passes that have the places may be waiting for its memory.
func (p *place) await(ctx context.Context, request seam.Place) (err error) {
	o := p.object
	dequeued := make(chan struct{})
	o.dequeue = sync.OnceFunc(func() { close(dequeued) })
	defer func() { o.dequeue = nil }()

	review, moving := placeTime, o.host.Moving()
	if p.isResting {
		review = restReview
	}
	for waits := true; waits && err == nil; {
		err = o.runner.AwaitHandlers(ctx, func(ctx context.Context) error {
			waits = false
			select {
			case <-request.Decided():
			case <-dequeued:
			case <-moving:
			case <-o.host.Stopping():
			case <-ctx.Done():
			case <-time.After(review):
				waits = !p.isResting || !p.holdsNeededMemory()
			}
			return ctx.Err()
		})
	}
	return err
}

// release frees the place, if the pass has one.
func (p *place) release() {
	p.endRest()
	if p.granted == nil {
		return
	}

	p.window.noteEnd(p.all) // first, or the next pass would get the place although memory is short
	p.granted.Release()
	p.granted = nil
}

// rest frees the place of a pass that stays in memory.
func (p *place) rest() {
	if !p.isResting {
		p.release()
		p.isResting = true
		p.window.resting.Add(1)
	}
}

func (p *place) endRest() {
	if p.isResting {
		p.isResting = false
		p.window.resting.Add(-1)
	}
}

// hasQueue reports whether other passes wait for a place.
func (p *place) hasQueue() bool {
	_, waiting := p.all.Count()
	return waiting > 0
}

// isOverdue reports whether the pass should end at its next wait. Otherwise a few runs that poll
// would keep their places forever.
func (p *place) isOverdue() bool {
	return p.granted != nil && time.Since(p.since) > turnTime && p.hasQueue()
}

func (p *place) holdsNeededMemory() bool { return p.code.IsLarge.Load() && p.window.isShort() }

// isInTheWay reports whether a resting pass must end for the sake of others. If so, it no longer
// counts as resting, so that no more end than must.
func (p *place) isInTheWay() bool {
	if !p.isResting || p.window.resting.Load() <= maxResting && !p.holdsNeededMemory() {
		return false
	}
	p.endRest()
	return true
}
