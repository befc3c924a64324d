package flow

import (
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// ConcurrentSteps is an option of [Define]. At most n functions of the class's [Step] and [Flow.Do]
// run at a time on each node, so a cluster of three nodes runs up to 3n. n is positive.
//
// The other steps wait in order, which uses up neither their [Tries] nor their [Timeout]. A
// function that is left behind after its timeout counts until it returns.
// [Flow.Call], [Flow.Sleep], [Flow.Wait] and the backoff between attempts do not count toward n.
//
// Only a bounded number of runs wait in memory. Beyond that number, all the class's replays wait on
// disk, even for a run that has been canceled.
func ConcurrentSteps(n int) actor.ClassOption {
	return func(o *hosting.ClassOptions) { o.Traits = &traits.Traits{ConcurrentSteps: &n} }
}

// askAgain is how long a run pauses after it had to give up its wait for a place.
const askAgain = time.Second

// takePlace waits until the class has room for an attempt of s. It returns nil if s was canceled
// meanwhile, or the pass has stopped.
func (f *Flow) takePlace(s *journal.Step) seam.Place {
	place := f.r.host.Run().RequestPlace()
	if place.IsGranted() || f.save(s) && f.awaitPlace(s, place) {
		return place
	}
	place.Release()
	return nil
}

func (f *Flow) awaitPlace(s *journal.Step, place seam.Place) bool {
	f.r.host.Extend(f.ctx, math.MaxInt64)
	defer f.r.host.Extend(f.ctx, 0)
	news, moving := make(chan struct{}, 1), f.r.host.Moving()
	f.r.news = news
	// Only a step that may have crashed a node waits on probation, or it would escape quarantine.
	_, givesWay := f.r.host.GiveWay(f.ctx, s.WasInterrupted())
	for waits := !givesWay; waits; {
		if !f.ok(f.r.s.Await(f.ctx, func(ctx context.Context) error {
			select {
			case <-news:
			case <-place.Decided():
				waits = false
			case <-moving:
				waits, givesWay = false, true
			case <-ctx.Done():
			}
			return ctx.Err()
		})) || f.canceled(s) {
			return false
		}
	}
	if givesWay || !place.IsGranted() {
		f.suspend(s, after(askAgain))
	}
	return f.stop == nil
}
