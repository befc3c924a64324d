package host

import (
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// dueEvent is one delivery by the scheduler. The scheduler must hear of its end exactly once.
type dueEvent struct {
	s    *ownedShard
	slot actor.ID // see work.Slot
}

func (d dueEvent) done(v alarm.Result, at int64) {
	d.s.h.alarmDone(d.s.lease.Shard(), d.s.lease.Token(), d.slot, v, at)
}

// postponed is the time before which an event cannot run, or 0. A reset may answer the event while
// it sets that.
type postponed struct{ until atomic.Int64 }

func (p *postponed) await(millis int64) { p.until.Store(nowMilli() + millis) }

// dueChore is a chore of the scheduler.
type dueChore struct {
	chore
	postponed
	// ended gets what to tell the scheduler. That is alarm.Settled if the writes are durable.
	ended func(v alarm.Result, until int64)
}

// deliverChore delivers a chore to the object of d.
func (d dueEvent) deliverChore(id actor.ID, plan func(*run) ([]shard.Write, error),
	ended func(alarm.Result, int64)) {
	c := &dueChore{chore: chore{Call: Call{Object: id, Method: "chore"}, plan: plan}, ended: ended}
	d.s.deliverOwn(d.s.h.classOrNone(id.Class), c, &c.Call)
}

func (c *dueChore) respond(r *run, res *Result) {
	r.s.dropUnused(r.Object)
	switch until := c.until.Load(); {
	case res.Err == nil:
		c.ended(alarm.Settled, 0)
	case until != 0:
		c.ended(alarm.Quarantined, until)
	default:
		c.ended(alarm.Failed, 0)
	}
}

func (c *dueChore) refuse(*run, tenure.Why, actor.Outcome, *shard.MovedError) {
	c.ended(alarm.Refused, 0)
}

// dropUnused drops an idle activation on which no code of the class has run.
func (s *ownedShard) dropUnused(id actor.ID) {
	var buf acts
	s.mu.Lock()
	out := buf[:0]
	if a := s.t.Find(id); a != nil && instanceOf(a).stage.Load() == isNew {
		out, _ = s.t.EvictObject(out, id)
	}
	s.applyLocked(out)
	s.do(out)
}
