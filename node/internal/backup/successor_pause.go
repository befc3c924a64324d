package backup

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A machine that was suspended returns like one that starts: it may have been replaced, and its
// alarms are overdue. A heartbeat by the time of day shows that, even if the monotonic clock has
// stood still.
const (
	beatEvery      = 5 * time.Second
	suspendedAfter = 3 * beatEvery
)

// WatchSuccessors looks for a successor of a cluster until ctx ends. It calls looked, perhaps
// repeatedly, when a look has ended and the node continues.
func (b *Service) WatchSuccessors(ctx context.Context, own ring.ClusterID, looked func()) {
	for since := time.Now(); ctx.Err() == nil; {
		// A look from before the pause must not let work continue, so each pause ends the watch.
		awake, suspend := context.WithCancel(ctx)
		ended := make(chan struct{})
		beginWork := b.holdWork()
		b.beat.Store(time.Now().UnixMilli())
		go func() {
			defer close(ended)
			b.keepLooking(awake, own, since, looked, beginWork)
		}()

		for sleep.For(ctx, beatEvery) == nil {
			now := time.Now() // before the check, or the pause could begin in between
			if b.wasSuspended() {
				break
			}
			b.beat.Store(now.UnixMilli())
		}
		suspend()
		<-ended

		// A file that was being stored at the last beat arrives after the pause. It must not look as if
		// the cluster had continued since a claim.
		since = time.UnixMilli(b.beat.Load()).Add(-challengeTime)
	}
}

// HoldsWork reports whether due work must wait, because the node has been suspended and has not
// looked for a successor since. That lasts for seconds. It does not block.
func (b *Service) HoldsWork() bool {
	return b.cfg.Bucket != nil && (b.wasSuspended() || b.workHold.Load() != 0)
}

func (b *Service) wasSuspended() bool {
	return time.Since(time.UnixMilli(b.beat.Load())) > suspendedAfter
}

// holdWork makes due work wait until release is called. A release ends no later hold: the timer of
// the watch before a pause fires on waking, and its goroutine may run after the next watch began.
func (b *Service) holdWork() (release func()) {
	n := b.holds.Add(1)
	b.workHold.Store(n)
	return func() {
		if b.workHold.CompareAndSwap(n, 0) {
			b.cfg.Succession.BeginWork()
		}
	}
}
