package workflow

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// ownPlaces is how many passes of each workflow need none of the node's places. All workflows
	// share those, so the backlogs of two would otherwise stop the rest.
	ownPlaces = 256
	// placeTime keeps the wait for a place below the time that the host gives it.
	placeTime = 10 * time.Minute
)

// takePlace waits until the node has room for a pass. A pass has one place for all its steps, so
// that nested ones never wait for one. The caller must call release, also if isGranted is false.
func (o *object) takePlace(ctx context.Context) (release func(), isGranted bool, _ error) {
	counter, _ := o.process.passes.LoadOrStore(o.state.ID().Class, new(atomic.Int64))
	own := counter.(*atomic.Int64)
	if own.Add(1) <= ownPlaces {
		return func() { own.Add(-1) }, true, nil
	}
	own.Add(-1)
	place, moving := o.host.Run().RequestPlace(), o.host.Moving()
	if place.IsGranted() || o.givesWay(ctx, false) {
		return place.Release, place.IsGranted(), nil
	}
	err := o.runner.AwaitHandlers(ctx, func(ctx context.Context) error {
		select {
		case <-place.Decided():
		case <-moving:
		case <-time.After(placeTime):
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	return place.Release, place.IsGranted(), err
}
