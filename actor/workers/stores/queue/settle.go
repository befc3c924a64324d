package queue

import (
	"cmp"
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

const (
	deadLetterTime  = 10 * time.Second // for the call of the dead-letter queue
	deadLetterPause = time.Minute      // of its messages, after that has failed
	deadLetterRest  = 50 * time.Second // without another call, after that has failed
	fullDiskPause   = 10 * time.Second // the least delay of a retry while the disks are full
)

// settleBatch stores the outcome of a batch. If that was interrupted, messages without a decision
// keep their places.
func (q *queue) settleBatch(ctx context.Context, b *batch) (err error) {
	q.lastError = trigger.Summarize(cmp.Or(b.out.Failure, b.err))
	if !b.hasBegun() {
		return q.undoAttempts(ctx, b.tickets)
	}
	var acknowledged, spent []ticket
	c, now, threw := b.consumer, time.Now(), b.out.Failure != nil
	// The handler may have failed only because it cannot write. That must cost no message.
	full := seam.FindDisk(ctx).IsShort() || seam.IsNoSpace(q.lastError)
	for i, t := range b.tickets {
		d, decided := b.out.Decisions[i]
		if !decided {
			d = program.Decision{Retry: threw, Delay: -1}
		}
		switch t.Failures++; {
		case !decided && b.err != nil:
			err = q.saveTicket(ctx, b.tickets[i])
		case !d.Retry:
			acknowledged = append(acknowledged, t)
		case full:
			t.Attempts, t.Failures = t.Attempts-1, t.Failures-1
			delay := max(c.findDelay(t, d, false), fullDiskPause)
			err = q.moveTickets(ctx, now.Add(delay).UnixMilli(), t)
		case b.out.IsTransient && !decided && b.tickets[i].countInterruptions() < isolateAfter:
			t.Failures-- // so it counts as an interruption
			delay := max(c.findDelay(t, d, false), findBackoff(t.countInterruptions()))
			err = q.moveTickets(ctx, now.Add(delay).UnixMilli(), t)
		case t.Failures > c.Retries:
			spent, err = append(spent, t), q.saveTicket(ctx, t)
		default:
			err = q.moveTickets(ctx, now.Add(c.findDelay(t, d, threw)).UnixMilli(), t)
		}
		if err != nil {
			return err
		}
	}
	if err := q.removeMessages(ctx, acknowledged...); err != nil || len(spent) == 0 {
		return err
	}

	switch {
	case c.DeadLetters == "":
		return q.setAside(ctx, spent, b.out.Failure)
	case b.err != nil: // the event may be ending, so a later turn calls the dead-letter queue
		return nil
	}
	return q.retireMessages(ctx, c, spent)
}

// undoAttempts is for a batch whose handler has not begun. Consumers give up on a message, or delay
// it, by its attempts.
func (q *queue) undoAttempts(ctx context.Context, all []ticket) error {
	for _, t := range all {
		t.Attempts--
		if err := q.saveTicket(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// restTickets lets other messages go before suspects. That also gives a node that one of them has
// ended the time to start again.
func (q *queue) restTickets(ctx context.Context, all []ticket) error {
	for _, t := range all {
		t.Rested = t.countInterruptions()
		due := time.Now().Add(findBackoff(t.Rested - suspectAfter + 1))
		if err := q.moveTickets(ctx, due.UnixMilli(), t); err != nil {
			return err
		}
	}
	return nil
}

// retireMessages moves messages to the dead-letter queue. That queue gets them first, so a crash
// may duplicate one but never loses it. If it refuses them, they step back, and the other messages
// continue.
func (q *queue) retireMessages(ctx context.Context, c *consumer, spent []ticket) error {
	// No batch begins during the call. One for each batch would stop the queue for as long as its
	// dead-letter queue does not answer.
	if q.deadLetterError != "" && time.Since(q.deadLetterCalled) < deadLetterRest {
		return q.moveTickets(ctx, time.Now().Add(deadLetterPause).UnixMilli(), spent...)
	}
	purges := q.purges
	err := q.sendDeadLetters(ctx, c.DeadLetters, spent)
	if q.purges != purges { // the tickets are gone, and are no longer counted
		return nil
	}
	q.deadLetterError, q.deadLetterCalled = trigger.Summarize(err), time.Now()
	if err != nil {
		return q.moveTickets(ctx, time.Now().Add(deadLetterPause).UnixMilli(), spent...)
	}
	q.process.DeadLetters.Add(uint64(len(spent)))
	return q.removeMessages(ctx, spent...)
}

func (q *queue) sendDeadLetters(ctx context.Context, to string, spent []ticket) (err error) {
	letters := make([]Posting, len(spent))
	for i, t := range spent {
		if letters[i].Message, err = q.readMessage(ctx, t); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, deadLetterTime)
	defer cancel()
	return stores.Change(ctx, q.state.Object(binding.ClassQueue, to), "SendDead", letters, nil)
}
