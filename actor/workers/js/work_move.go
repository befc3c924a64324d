package js

import (
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// departure is the hand-over of a shard: see family.Work.
type departure struct {
	began    time.Time
	deadline func(began time.Time) time.Time
	over     chan struct{} // closed when it has ended or was replaced
}

// Depart implements family.Work.
func (t *workTable) Depart(shard int, deadline func(began time.Time) time.Time) {
	t.mu.Lock()
	if d := t.departures[shard]; d != nil {
		close(d.over)
		delete(t.departures, shard)
	}
	if deadline != nil {
		if t.departures == nil {
			t.departures = map[int]*departure{}
		}
		t.departures[shard] = &departure{time.Now(), deadline, make(chan struct{})}
	}
	t.moving.Store(int64(len(t.departures)))
	t.mu.Unlock()
	if deadline == nil {
		return
	}
	for _, in := range t.listShard(shard) {
		in.planReview(firstReviewPause)
		in.guardWork()
		if in.sockets.marks.linger.Load() {
			in.wakeMarks()
		}
	}
}

// noteStop is Family.NoteStop.
func (t *workTable) noteStop() { t.stopping.Store(true) }

// findDeparture returns nil if the shard is not being handed over.
func (t *workTable) findDeparture(shard int) *departure {
	if t.moving.Load() == 0 {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.departures[shard]
}

// findInShard reports whether match is true of some work in a shard.
func (t *workTable) findInShard(shard int, kinds pending.Kind,
	match func(pending.Work) bool) (found bool) {
	for _, in := range t.listShard(shard) {
		in.mu.Lock()
		in.eachWork(kinds, func(w pending.Work) bool { found = match(w); return !found })
		in.mu.Unlock()
		if found {
			return true
		}
	}
	return false
}

// HasAged implements family.Work.
func (t *workTable) HasAged(shard int, least, most time.Duration) bool {
	d, now := t.findDeparture(shard), time.Now()
	return t.findInShard(shard, pending.Lossy, func(w pending.Work) bool {
		age := now.Sub(w.Began)
		return least <= age && age <= most && (w.Kind&(promiseWork|streamWork) != 0 ||
			d != nil && w.DelaysMove(now, d.deadline(w.Began)))
	})
}

// HasOnlyTimers implements family.Work.
func (t *workTable) HasOnlyTimers(shard int, least time.Duration) bool {
	d, now := t.findDeparture(shard), time.Now()
	has := func(isTimer bool) bool {
		return t.findInShard(shard, pending.Lossy, func(w pending.Work) bool {
			return w.IsDistant() == isTimer && (isTimer || now.Sub(w.Began) >= least) &&
				w.DelaysMove(now, d.deadline(w.Began))
		})
	}
	return d != nil && has(true) && !has(false)
}

// Needs implements family.Work. Handlers that began after the departure do not count. Nothing
// pauses a shard that stays, so they could overlap forever.
func (t *workTable) Needs(shard int) bool {
	d := t.findDeparture(shard)
	if t.requests.Load() > 0 || d != nil && t.findInShard(shard, pending.Handler,
		func(w pending.Work) bool { return !w.Began.After(d.began) }) {
		return true
	}
	for _, in := range t.listShard(shard) {
		in.mu.Lock()
		guarded := in.work.guarded
		in.mu.Unlock()
		if guarded {
			return true
		}
	}
	return false
}

// findDelay returns the deadline of some work that delays the hand-over, or zero if there is none.
// Work that began after since counts only if it is distant. Call it with the instance's lock held.
func (in *instance) findDelay(d *departure, since time.Time) (until time.Time) {
	if d == nil || in.life.Err() != nil {
		return until
	}
	now := time.Now()
	in.eachWork(pending.Lossy|pending.Mark, func(w pending.Work) bool {
		deadline := d.deadline(w.Began)
		if w.Kind == pending.Mark { // it is cleared in a moment, however old its instance is
			deadline = d.deadline(now)
		}
		if w.DelaysMove(now, deadline) && (!w.Began.After(since) || w.IsDistant()) {
			until = deadline
		}
		return until.IsZero()
	})
	return until
}

// guardWork lets a task wait for the work that may still delay the shard's hand-over. So the rules
// for events hold for that work, too.
func (in *instance) guardWork() {
	in = in.root()
	if d := in.iso.rt.work.findDeparture(in.shard()); d != nil {
		in.mu.Lock()
		if in.work.guarded {
			in.mu.Unlock()
			return
		}
		in.startGuard(d)
	}
}

// startGuard starts the task of guardWork if it is needed, and unlocks the instance.
//
// Later work gets the next task. The hand-over goes by the age of events, and would never pause the
// shard for a task that lasts as long as short promises overlap. That is just what distant timers
// need: a pause for them would stop the callers of the whole shard for as long.
func (in *instance) startGuard(d *departure) {
	since := time.Now()
	needed := !in.findDelay(d, since).IsZero()
	in.work.guarded = needed
	origin := ""
	if needed {
		origin = in.oldestOrigin()
	}
	in.mu.Unlock()
	if !needed {
		return
	}
	in.object.host.Linger(origin, func(ctx context.Context) error {
		// Without the turn, a step may be between two operations. So check again with it.
		var err error
		for err == nil && in.isDelaying(d, since) {
			err = in.object.state.Await(ctx,
				func(ctx context.Context) error { return in.delayDeparture(ctx, d, since) })
		}
		in.mu.Lock()
		d = in.iso.rt.work.findDeparture(in.shard())
		if err != nil {
			d = nil // the activation ends, and reports the loss
		}
		in.startGuard(d)
		return nil
	})
}

// oldestOrigin returns the method that has begun the oldest open work, as far as that is known.
// Call it with the instance's lock held.
func (in *instance) oldestOrigin() (method string) {
	first := math.MaxInt
	for number, w := range in.work.open {
		if w.origin != "" && number < first {
			first = number
			method = w.origin
		}
	}
	return method
}

func (in *instance) isDelaying(d *departure, since time.Time) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return !closed(d.over) && !in.findDelay(d, since).IsZero()
}

func (in *instance) delayDeparture(ctx context.Context, d *departure, since time.Time) error {
	for !closed(d.over) {
		in.mu.Lock()
		until, changed := in.findDelay(d, since), in.watchWork()
		in.mu.Unlock()
		if until.IsZero() {
			break
		}
		if err := in.awaitChange(ctx, changed, until, d.over); err != nil {
			return err
		}
	}
	return nil
}

// watchDeparture returns channels for the work's deadline and for the end of the hand-over. Both
// are nil if the shard is not being handed over.
func (w *work) watchDeparture() (due <-chan time.Time, over <-chan struct{}) {
	if d := w.in.iso.rt.work.findDeparture(w.in.shard()); d != nil {
		return time.After(time.Until(d.deadline(w.began))), d.over
	}
	return nil, nil
}

// await lets a pull wait for news of its stream, or for limit. It cuts the stream off when that may
// no longer delay a hand-over. Otherwise one quiet stream would keep its shard here forever.
func (w *work) await(ctx context.Context, news <-chan struct{}, limit <-chan time.Time) error {
	host := w.in.object.host
	for {
		var moving <-chan struct{}
		due, over := w.watchDeparture()
		if due == nil {
			moving = host.Moving()
		}
		select {
		case <-news:
			return nil
		case <-limit:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-over:
			continue
		case <-moving: // without a departure, the host is closing
			if due, _ := w.watchDeparture(); due != nil || !closed(host.Moving()) {
				continue
			}
		case <-due:
		}
		w.in.cutOff(errStreamLost, w)
		return errStreamLost
	}
}
