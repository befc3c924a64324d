package host

import (
	"cmp"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// An expired object is deleted by the first event that finds it so, whatever its kind. Otherwise a
// call that comes before the scheduler would see the data. The scheduler only makes sure that an
// event comes.

// clockPause is the time between two looks at what waits for a wrong clock.
const clockPause = 10 * time.Second

// sweepAfter is how long an owner waits before it removes receipts. After a late restore, a hold,
// or a week without power, the senders must first get to repeat their deliveries.
const sweepAfter = 10 * time.Minute

// doubtsClock reports whether nothing may expire here now. A deletion cannot be taken back, and a
// clock that is a year ahead would delete every object that has an expiry.
func (o *Options) doubtsClock() bool {
	return o.ClockIsFar != nil && o.ClockIsFar() || o.hasUnsafeClock()
}

// eraseExpired deletes the object of r, which is not in memory.
func (r *run) eraseExpired() error {
	r.waits()
	if err := r.gatherSockets(); err != nil {
		return err
	}
	ws, err := r.planContents((*contents.Object).Expiration)
	if err == nil {
		err = r.store(ws)
	}
	if err == nil {
		r.s.expireSockets(r.Object)
		r.s.h.counts.expired.Add(1)
	}
	return err
}

// retire lets r begin again on a new activation, because this one has the object's data in memory.
func (s *ownedShard) retire(r *run) (*tenure.Activation, *run) {
	var buf acts
	r.waits()
	s.mu.Lock()
	r.a.EachInProgress(func(ev *tenure.Event) {
		// A task has no deadline, and could keep all later events waiting forever.
		if o := ev.Data.(*run); o != r {
			if _, isTask := o.kind.(task); isTask {
				go o.cancel() // an event's lock comes before the shard's
			}
		}
	})
	out := s.t.Retire(buf[:0], &r.Event)
	s.applyLocked(out)
	return s.perform(out)
}

// expire delivers an event to an object whose expiry has fallen due. After the clock has leapt
// ahead it waits, so that a mistake that is soon corrected spares the idle objects.
func (s *ownedShard) expire(id actor.ID, due dueEvent) {
	if !s.h.trustsClock() {
		due.done(alarm.Quarantined, nowMilli()+clockPause.Milliseconds())
		return
	}
	var later postponed
	due.deliverChore(id, func(r *run) ([]shard.Write, error) {
		at, err := r.work().Expiry()
		held, errHeld := r.work().Held()
		if !held { // the expiry was moved, or the clock put back
			later.until.Store(at)
		}
		return nil, instanceOf(r.a).workFailed(cmp.Or(err, errHeld))
	}, func(v alarm.Result, until int64) {
		if v == alarm.Settled {
			until = later.until.Load()
		}
		due.done(v, until)
	})
}

// sweepReceipts removes the receipts that have outlived an object's expiry.
func (d dueEvent) sweepReceipts(id actor.ID, entry int64) {
	began := max(d.s.opened, time.Duration(d.s.work.holds.resumed.Load()))
	if wait := began + sweepAfter - d.s.h.clock(); wait > 0 || !d.s.h.trustsClock() {
		d.done(alarm.Quarantined, nowMilli()+max(wait, clockPause).Milliseconds())
		return
	}
	d.deliverChore(id, func(r *run) ([]shard.Write, error) {
		ws, err := r.work().SweepReceipts(entry)
		return ws, instanceOf(r.a).workFailed(err)
	}, d.done)
}
