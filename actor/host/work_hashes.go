package host

import (
	"cmp"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// chosenLife returns the time for which the class of r has chosen to keep idempotency keys, or 0.
func (r *run) chosenLife() time.Duration {
	o := r.class.Options()
	d := o.IdempotencyTTL
	if o.Family != nil && o.Family.IdempotencyTTL != nil {
		d = o.Family.IdempotencyTTL(r.b.object.Value())
	}
	if d == 0 {
		return 0
	}
	return max(d, time.Millisecond)
}

// keyTerms returns the terms for the older idempotency keys of the object of r.
func (r *run) keyTerms() ledger.Terms {
	h := r.s.h
	t := ledger.Terms{Now: nowMilli(), TrustsClock: h.trustsClock}
	if !h.opts.isUpgraded() {
		return t
	}

	life := actor.DefaultIdempotencyTTL
	if r.class.Class != (hosting.Class{}) { // see classOrNone
		life = cmp.Or(r.class.Options().IdempotencyTTL, life)
	}
	t.Life = max(life.Milliseconds(), 1)
	return t
}

// trustsClock reports whether background work may delete things for their age. A node that is alone
// cannot compare its clock with others, so it waits for a while after that has leapt ahead.
func (h *Host) trustsClock() bool {
	h.reviewer.watchClock(time.Now())
	return !h.opts.doubtsClock() && h.clock() >= time.Duration(h.reviewer.leapEnd.Load())
}

// sweepHashes removes the older idempotency keys whose time has passed. It needs no class.
func (d dueEvent) sweepHashes(id actor.ID, entry int64) {
	s := d.s
	planned, err := work.Stored(s.lease, id).Sweep()
	if err != nil {
		d.failSweep(id, err)
		return
	}

	// After an outage or a late restore, callers must first get to repeat their calls.
	patience := sweepAfter
	if planned.Life > 0 {
		patience = min(patience, time.Duration(planned.Life)*time.Millisecond)
	}
	d.sweepPage(id, &work.Sweeping{Entry: entry}, s.opened+patience)
}

// sweepPage goes on with a sweep, unless Host.clock is before begin. Each page is a batch of its
// own, so that calls run in between.
func (d dueEvent) sweepPage(id actor.ID, sw *work.Sweeping, begin time.Duration) {
	if wait := begin - d.s.h.clock(); wait > 0 {
		d.done(alarm.Quarantined, afterMilli()+wait.Milliseconds())
		return
	}

	var removals []shard.Write
	more := true
	for more && len(removals) == 0 {
		now := nowMilli() // before the check, or the clock could jump in between
		if !d.s.h.trustsClock() {
			d.done(alarm.Quarantined, now+clockPause.Milliseconds())
			return
		}

		var err error
		if removals, more, err = sw.ReadPage(d.s.lease, id, now); err != nil {
			d.failSweep(id, err)
			return
		}
	}

	d.deliverChore(id, func(r *run) ([]shard.Write, error) {
		if ok, err := sw.IsCurrent(r.work()); !ok {
			return nil, instanceOf(r.a).workFailed(err)
		}
		return removals, nil
	}, func(result alarm.Result, until int64) {
		switch {
		case result != alarm.Settled:
			d.done(result, until)
		case more:
			go d.sweepPage(id, sw, begin)
		default:
			go d.endSweep(id, sw)
		}
	})
}

func (d dueEvent) endSweep(id actor.ID, sw *work.Sweeping) {
	d.deliverChore(id, func(r *run) ([]shard.Write, error) {
		ws, err := sw.End(r.work(), nowMilli())
		return ws, instanceOf(r.a).workFailed(err)
	}, d.done)
}

func (d dueEvent) failSweep(id actor.ID, err error) {
	if leaseEnded(err) {
		d.done(alarm.Refused, 0)
		return
	}
	d.s.h.logFailedRead("cannot read the idempotency keys to remove old ones; retrying",
		"object", id, "error", err)
	d.done(alarm.Failed, 0)
}
