package backup

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/sleep"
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
	for since := time.Now(); ctx.Err() == nil; since = time.UnixMilli(b.beat.Load()) {
		// A look from before the pause must not let work continue, so each pause ends the watch.
		awake, suspend := context.WithCancel(ctx)
		ended := make(chan struct{})
		b.isWaking.Store(true)
		b.beat.Store(time.Now().UnixMilli())
		go func() {
			defer close(ended)
			b.keepLooking(awake, own, since, looked)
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
	}
}

// HoldsWork reports whether due work must wait, because the node has been suspended and has not
// looked for a successor since. That lasts for seconds. It does not block.
func (b *Service) HoldsWork() bool {
	return b.cfg.Bucket != nil && (b.wasSuspended() || b.isWaking.Load())
}

func (b *Service) wasSuspended() bool {
	return time.Since(time.UnixMilli(b.beat.Load())) > suspendedAfter
}

func (b *Service) beginWork() {
	b.isWaking.Store(false)
	b.cfg.Succession.BeginWork()
}
