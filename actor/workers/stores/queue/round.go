package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

const (
	// maxRunningBytes bounds the messages of running batches. Otherwise one queue could fill the
	// memory budget of its node.
	maxRunningBytes = 32 << 20
	// turnMessages is how many messages a turn begins, and how many it settles. Its writes must fit
	// into one batch of storage.
	turnMessages = 1000

	// While messages wait for its place, a batch is cut off this long after a deployment has
	// replaced its code, or a purge has removed its messages.
	deployGrace = 30 * time.Second
	purgeGrace  = 10 * time.Second

	// recheckEvery is how often a round looks again at what does not wake it.
	recheckEvery = time.Second
)

// A round is one run of Deliver. It lasts until none of its batches is running, so a hand-over
// waits for them all. Only handlers run on other goroutines. All storage is used in the event.
type round struct {
	running []*batch
	ended   chan *batch // has room for all that run
	wake    chan struct{}

	isEnding bool // the host waits for the end of the round
	lull     lull
}

// A ramp limits the batches after an interruption, which may mean that together they are too much
// for their isolates. It keeps to the places that were still in use, and adds one each second.
type ramp struct {
	began  time.Time // zero: there is no limit
	places int
}

func (r ramp) countPlaces(c *consumer, now time.Time) int {
	if r.began.IsZero() {
		return c.concurrency
	}
	return min(c.concurrency, r.places+int(now.Sub(r.began)/time.Second))
}

// A batch is one run of the handler.
type batch struct {
	consumer *consumer
	tickets  []ticket // with this attempt counted
	bytes    int
	event    *program.Event
	ctx      context.Context
	cancel   context.CancelFunc

	isSuspect, isIsolated bool
	isPurged              bool      // its tickets are gone, so its outcome is not stored
	graceEnds             time.Time // zero unless it is purged, or its code is replaced
	isCutOff              bool
	isStraggler           bool // it has outlasted a lull

	out program.Outcome // valid once the batch is in round.ended
	err error
}

func (b *batch) hasBegun() bool { return b.err == nil || b.out.Decisions != nil }

func (r *round) wakeUp() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// findOldest returns the running ticket that was due first. r may be nil.
func (r *round) findOldest() (oldest ticket, found bool) {
	if r == nil {
		return oldest, false
	}
	for _, b := range r.running {
		if !b.isPurged && (!found || b.tickets[0].Due < oldest.Due) {
			oldest, found = b.tickets[0], true
		}
	}
	return oldest, found
}

// hasPlace reports whether another batch may begin.
func (q *queue) hasPlace(c *consumer, now time.Time) bool {
	r, places, bytes := q.round, q.ramp.countPlaces(c, now), 0
	for _, b := range r.running {
		bytes += b.bytes
	}
	return !r.isEnding && len(r.running) < places && bytes <= maxRunningBytes-maxDeliveryBytes
}

// runRound takes turns until no batch is running. A turn begins the batches that are ready, waits
// for news, and settles the batches that have ended.
func (q *queue) runRound(ctx context.Context) error {
	r := &round{ended: make(chan *batch, binding.MaxConcurrency), wake: make(chan struct{}, 1)}
	q.round = r
	defer q.endRound()
	for ; ; r.isEnding = q.shouldEndRound(ctx) {
		begun, wait := len(r.running), trigger.WatchEvery
		if c := q.lookUpConsumer(); c != nil && !q.notes.Paused {
			var err error
			if wait, err = q.fillPlaces(ctx, c); err != nil {
				return err
			}
		}
		if len(r.running) == 0 {
			return nil
		}
		ended, failure := q.awaitBatches(ctx, r.running[begun:], wait)
		for _, b := range ended {
			if err := q.endBatch(ctx, b); err != nil {
				return err
			}
			// The host's backoff grows to minutes, so it is only for what no message can cause.
			if len(r.running) == 0 && !b.isCutOff && (!b.hasBegun() || ctx.Err() != nil) {
				failure = cmp.Or(failure, b.err)
			}
		}
		if err := cmp.Or(failure, q.reportStatus(ctx)); err != nil || len(r.running) == 0 {
			return err
		}
	}
}

// endRound interrupts the batches that an error has left running.
func (q *queue) endRound() {
	for _, b := range q.round.running {
		b.cancel()
		q.floor = ""
	}
	clear(q.taken)
	q.round = nil
}

// fillPlaces adds the batches that are ready to the round, and returns how long it may then wait.
func (q *queue) fillPlaces(ctx context.Context, c *consumer) (time.Duration, error) {
	r, begun := q.round, len(q.round.running)
	for count := 0; count < turnMessages && q.hasPlace(c, time.Now()); {
		first, err := q.listFirst(ctx, c.BatchSize+1)
		if err != nil {
			return 0, err
		}
		isolating := slices.ContainsFunc(r.running, func(b *batch) bool { return b.isIsolated })
		s, tickets := c.pickBatch(first, time.Now().UnixMilli(), isolating)
		count += len(tickets)
		if len(tickets) == 0 {
			break
		}
		switch s {
		case stepRetire:
			// Other events run meanwhile, and may pause or purge the queue. So the batches of this
			// turn begin first.
			if len(r.running) > begun {
				return 0, nil
			}
			return 0, q.retireMessages(ctx, c, tickets)
		case stepSetAside:
			err = q.setAside(ctx, tickets, nil)
		case stepRest:
			err = q.restTickets(ctx, tickets)
		case stepDeliver:
			err = q.addBatch(ctx, c, tickets, first[len(tickets):])
		}
		if err != nil {
			return 0, err
		}
	}
	start, err := q.findNextStart(ctx, c)
	now, watch := time.Now(), trigger.WatchEvery.Milliseconds()
	wait := time.Duration(min(start-now.UnixMilli(), watch)) * time.Millisecond
	if q.hasPlace(c, now) {
		return wait, err
	} else if q.cutOffOutdated(c, wait <= 0) || len(r.running) < c.concurrency {
		return recheckEvery, err
	}
	return trigger.WatchEvery, err
}

// cutOffOutdated interrupts the batches whose grace has ended, if messages wait for their places.
// Otherwise a deployment could not help a queue that is stuck behind a slow job. It spares
// suspects, or frequent deployments would keep a long job from ever ending. It reports whether a
// batch is outdated.
func (q *queue) cutOffOutdated(c *consumer, isWanted bool) (found bool) {
	for _, b := range q.round.running {
		old := b.consumer.program
		isReplaced := old.Worker != c.program.Worker || old.Version != c.program.Version
		switch {
		case b.isPurged:
		case !isReplaced || b.isSuspect:
			b.graceEnds = time.Time{} // a rollback may have brought its code back
			continue
		case b.graceEnds.IsZero():
			grace := max(deployGrace, q.process.FindUpdateDelay(c.program.Worker))
			b.graceEnds = time.Now().Add(grace)
		}
		found = true
		if isWanted && !b.isCutOff && !time.Now().Before(b.graceEnds) {
			b.isCutOff = true
			b.cancel()
			q.state.Logger().Warn("a queue has cut off an outdated batch, because "+
				"other messages wait", "version", old.Version, "purged", b.isPurged)
		}
	}
	return found
}

// addBatch counts an attempt in each ticket, and adds their batch to the round. rest are the next
// tickets.
//
// If the consumer may send email, the batch ends where joinChains refuses the next message.
func (q *queue) addBatch(ctx context.Context, c *consumer, tickets, rest []ticket) error {
	b := &batch{consumer: c, tickets: tickets, isSuspect: tickets[0].isSuspect(),
		isIsolated: tickets[0].countInterruptions() >= isolateAfter,
		event:      &program.Event{Handler: program.Queue, Name: q.state.ID().Key}}
	var chain string
	maySend := maySendEmail(c.program)
	for i := range tickets {
		m, err := q.readMessage(ctx, tickets[i])
		if err != nil {
			return err
		}
		var own string
		if maySend {
			own = tracing.Decode(m.Trace).EmailChain()
		}
		if i == 0 {
			chain = own
		}
		joined, ok := joinChains(chain, own)
		if !ok {
			b.tickets, rest = tickets[:i], tickets[i:]
			break
		}
		chain = joined

		tickets[i].Attempts++
		if err := q.saveTicket(ctx, tickets[i]); err != nil {
			return err
		}
		b.event.Messages = append(b.event.Messages,
			program.Delivery{Message: m, Attempts: tickets[i].Attempts})
		b.bytes += m.Size()
	}
	count, bytes := q.countAll()
	b.event.Backlog = program.Backlog{Count: count - len(b.tickets), Bytes: bytes - b.bytes}
	if len(rest) > 0 {
		b.event.Backlog.Oldest = rest[0].Sent
	}
	q.takeTickets(b.tickets)
	b.ctx, b.cancel = trigger.Detach(ctx)
	b.ctx = tracing.With(b.ctx, tracing.From(b.ctx).WithEmailChain(chain))
	q.round.running = append(q.round.running, b)
	return nil
}

// awaitBatches runs the new batches once their attempts are durable. It returns when a batch has
// ended, the round is woken, or wait has passed. After an error, the new ones have not begun.
func (q *queue) awaitBatches(ctx context.Context, added []*batch,
	wait time.Duration) (ended []*batch, _ error) {
	r, running := q.round, len(q.round.running)
	err := q.runner.AwaitHandlers(ctx, func(ctx context.Context) error {
		for _, b := range added {
			go q.runBatch(b, r.ended)
		}
		added = nil
		select {
		case b := <-r.ended:
			ended = append(ended, b)
		case <-r.wake:
		case <-time.After(wait):
		}
		// If the event is cancelled, so are all handlers, and this is its last turn.
		for count := 0; count < turnMessages && len(ended) < running &&
			(len(r.ended) > 0 || ctx.Err() != nil); {
			b := <-r.ended
			ended, count = append(ended, b), count+len(b.tickets)
		}
		return nil
	})
	for _, b := range added {
		b.err, ended = err, append(ended, b)
	}
	return ended, err
}

// runBatch runs on a goroutine of its own, where the host cannot recover a panic.
func (q *queue) runBatch(b *batch, ended chan<- *batch) {
	defer func() {
		if p := recover(); p != nil {
			b.out.Decisions = map[int]program.Decision{}
			b.err = fmt.Errorf("cannot run the handler queue: panic: %v", p)
		}
		ended <- b
	}()
	b.out, b.err = q.runner.RunHandler(b.ctx, b.consumer.program, b.event)
}

// endBatch removes a batch from the round, and stores its outcome.
func (q *queue) endBatch(ctx context.Context, b *batch) error {
	r := q.round
	b.cancel()
	r.running = slices.DeleteFunc(r.running, func(x *batch) bool { return x == b })
	if b.isPurged {
		return nil
	}
	// Otherwise other batches or visitors could use up the retries of messages that do no wrong.
	if b.out.IsCrowded {
		b.out.Failure, b.err = nil, b.out.Failure
	}
	if b.err != nil && !b.isCutOff {
		q.ramp = ramp{time.Now(), len(r.running)}
	}
	q.releaseTickets(b.tickets)
	return q.settleBatch(ctx, b)
}
