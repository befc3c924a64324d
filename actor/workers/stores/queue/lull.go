package queue

import (
	"context"
	"slices"
	"time"
)

// firstLull is longer than a stop waits by default, so that a stop cuts off no later batch.
const firstLull = 30 * time.Second

// A lull is a time in which a round begins no batch, so that it ends and its shard can move.
//
// One slow job would stall the queue that way. So if batches outlast a lull, delivery goes on until
// they have ended, and then the next lull begins. That is four times as long, or slow jobs that
// overlap would put off the move forever. The fourth outlasts any handler.
type lull struct {
	began  time.Time // zero between two lulls
	failed int       // how many were outlasted
}

// holdsUp reports whether no batch may begin while a move waits. It marks the stragglers.
func (l *lull) holdsUp(running []*batch, now time.Time) bool {
	if slices.ContainsFunc(running, func(b *batch) bool { return b.isStraggler }) {
		return false
	}
	if l.began.IsZero() {
		l.began = now
	}
	if now.Sub(l.began) < firstLull<<(2*l.failed) {
		return true
	}
	for _, b := range running {
		b.isStraggler = true
	}
	*l = lull{failed: l.failed + 1}
	return false
}

// shouldEndRound reports whether the next turn must begin no batch.
func (q *queue) shouldEndRound(ctx context.Context) bool {
	r := q.round
	if ctx.Err() == nil && q.runner.WaitsToMove() {
		return r.lull.holdsUp(r.running, time.Now())
	}
	r.lull.began = time.Time{}
	return ctx.Err() != nil || q.runner.ShouldEnd(ctx)
}
