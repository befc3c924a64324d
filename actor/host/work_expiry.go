package host

import (
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// An expired object is deleted by the first event that finds it so, whatever its kind. Otherwise a
// call that comes before the scheduler would see the data. The scheduler only makes sure that an
// event comes.

// eraseExpired deletes the object of r, which is not in memory.
func (r *run) eraseExpired() error {
	r.waits()
	if err := r.gatherSockets(); err != nil {
		return err
	}
	ws, err := r.planContents((*contents.Object).Erasure)
	if mutKeepsRecords() {
		ws = slices.DeleteFunc(ws,
			func(w shard.Write) bool { return shard.IsRecord(w.Key, shard.Small) })
	}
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

// expire delivers an event to an object whose expiry has fallen due.
func (s *ownedShard) expire(id actor.ID, due dueEvent) {
	var later postponed
	due.deliverChore(id, func(r *run) ([]shard.Write, error) {
		at, err := r.work().Expiry()
		if held, _ := r.work().Held(); !held { // the expiry was moved, or the clock put back
			later.until.Store(at)
		}
		return nil, instanceOf(r.a).workFailed(err)
	}, func(v alarm.Result, until int64) {
		if v == alarm.Settled {
			until = later.until.Load()
		}
		due.done(v, until)
	})
}
