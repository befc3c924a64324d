package queue

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

// planDelivery reports the status, and sets the schedule unless that is early enough. A queue with
// messages to deliver always has its schedule, so that doctor sees how late they are. It has only
// one, so one round runs at a time.
func (q *queue) planDelivery(ctx context.Context) error {
	if err := q.reportStatus(ctx); err != nil {
		return err
	}
	now, c := time.Now().UnixMilli(), q.lookUpConsumer()
	if q.round != nil { // Deliver plans when it ends
		if c != nil && len(q.round.running) < c.concurrency {
			q.round.wakeUp()
		}
		return nil
	}
	if isDue := q.planned != 0 && q.planned <= now; q.head.Count == 0 || isDue {
		return nil
	}
	at := now + trigger.WatchEvery.Milliseconds()
	switch {
	case q.notes.Paused:
	case c != nil:
		start, err := q.findNextStart(ctx, c)
		if err != nil {
			return err
		}
		if q.ramp.countPlaces(c, time.Now()) == 0 {
			start = max(start, now+recheckEvery.Milliseconds())
		}
		at = min(at, max(start, now))
	case !q.fresh: // the process may not have heard of the consumer yet
		at = now
	}
	if q.planned != 0 && q.planned <= at {
		return nil
	}
	return q.scheduleDelivery(ctx, at)
}

// replanDelivery is planDelivery after a change that may have cured a failing schedule, or that a
// running round must see.
func (q *queue) replanDelivery(ctx context.Context) error {
	q.planned = 0
	if q.round != nil {
		q.round.wakeUp()
	}
	return q.planDelivery(ctx)
}

// findNextStart returns when the next batch is ready, or math.MaxInt64 if no message waits.
func (q *queue) findNextStart(ctx context.Context, c *consumer) (int64, error) {
	first, err := q.listFirst(ctx, c.BatchSize)
	if len(first) == 0 {
		return math.MaxInt64, err
	}
	return c.findStart(first), err
}

func (q *queue) scheduleDelivery(ctx context.Context, at int64) error {
	err := q.state.Schedule(context.WithValue(ctx, seam.SoonKey{}, true), q.prefix+"deliver",
		actor.At(time.UnixMilli(at)), "Deliver", nil)
	if err == nil {
		q.planned = at
	}
	return err
}

// Deliver runs a round, if a batch is ready. It fails only for causes outside the consumer's code,
// and the host then retries it.
func (q *queue) Deliver(ctx context.Context) error {
	if actor.Due(ctx).IsZero() { // a call would pass a hold, and overlap with the running round
		return actor.Fail("not-scheduled", "only its schedule can deliver the messages of a queue")
	}
	if pause, yes := q.runner.GiveWay(ctx); yes {
		return q.scheduleDelivery(ctx, time.Now().Add(pause).UnixMilli())
	}
	q.planned = time.Now().UnixMilli()
	seam.FindDisk(ctx).NoteDeletion() // a queue must be able to drain when the disks are full
	if err := q.deliverReady(ctx); err != nil {
		q.lastError, q.planned = trigger.Summarize(err), time.Now().UnixMilli()
		// Without a sync, the host could discard the acknowledgements of an interrupted batch.
		return cmp.Or(q.storage.Sync(ctx), q.reportStatus(ctx), err)
	}
	q.planned = 0
	return q.planDelivery(ctx)
}

func (q *queue) deliverReady(ctx context.Context) error {
	if !q.fresh {
		if err := q.runner.RefreshTable(ctx); err != nil {
			return err
		}
		q.fresh = true
	}
	c, isFirst := q.lookUpConsumer(), !q.isWarm
	if err := q.pullIn(ctx, time.Now().UnixMilli()); err != nil || c == nil {
		return err
	}
	// After a crash, the host puts the first run on probation, and tells it to end. A concurrent
	// round would then begin nothing beside its slowest batch. So the next run begins the round.
	q.isWarm = true
	if isFirst && c.concurrency > 1 {
		return nil
	}
	return q.runRound(ctx)
}
