package host

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	reviewPage   = 256                   // entries of the due index between two pauses
	reviewPause  = 50 * time.Millisecond // so that a new owner's calls come first
	reviewChores = 64                    // corrections under way
	reviewAgain  = time.Minute           // after a failure, or the end of a hold
	spaceLook    = time.Second           // between two looks whether a shortage of space has ended
	stepBack     = time.Minute           // a smaller step of the clock starts no review
)

// reviewer searches the due index for times that a wrong clock has stored, and pulls them in.
// They would not fall due for as long as the clock was wrong by, so the scheduler cannot find them.
// A shard is reviewed once under each token, and again when the clock has stepped back.
//
// It also wakes the alarms that the system has failed, under a new token and when a shortage of
// space has ended. The cause may be gone then, and their next retry could be 21 minutes away.
type reviewer struct {
	backfill backfill

	h      *Host
	kick   chan struct{}
	chores chan struct{} // a semaphore
	sweep  chan struct{} // a semaphore: one indexer sweeps at a time
	done   chan struct{}
	// lead is the most that the wall clock has been ahead of the monotonic one since its last step
	// back, in milliseconds.
	lead atomic.Int64
	// leapEnd is sweepAfter past the wall clock's last step forward, by Host.clock.
	leapEnd atomic.Int64

	mu    sync.Mutex // no other lock is taken under it
	queue []*ownedShard
}

func newReviewer(h *Host) *reviewer {
	v := &reviewer{h: h, kick: make(chan struct{}, 1), done: make(chan struct{}),
		chores: make(chan struct{}, reviewChores), sweep: make(chan struct{}, 1)}
	v.lead.Store(h.began.UnixMilli())
	return v
}

// watchClock notices a step. The alarm loop calls it: that wakes whenever a time is stored,
// and each minute while one waits.
func (v *reviewer) watchClock(now time.Time) {
	lead := now.UnixMilli() - now.Sub(v.h.began).Milliseconds()
	switch most := v.lead.Load(); {
	case lead > most:
		if lead > most+stepBack.Milliseconds() {
			v.leapEnd.Store(int64(v.h.clock() + sweepAfter))
		}
		v.lead.Store(lead)
	case lead < most-stepBack.Milliseconds():
		v.lead.Store(lead)
		v.h.withAlarms(func(a *alarm.Schedule) { a.PullIn(now.UnixMilli()) })
		v.h.each(v.addShard)
	}
}

func (v *reviewer) addShard(s *ownedShard) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !slices.Contains(v.queue, s) {
		v.queue = append(v.queue, s)
	}
	select {
	case v.kick <- struct{}{}:
	default:
	}
}

// retryShard has s reviewed again later.
func (v *reviewer) retryShard(s *ownedShard) {
	if !s.over.Load() && s.work.reviewWaits.CompareAndSwap(false, true) {
		time.AfterFunc(reviewAgain, func() {
			s.work.reviewWaits.Store(false)
			v.addShard(s)
		})
	}
}

// awaitSpace has s reviewed when its shortage of space has ended.
func (v *reviewer) awaitSpace(s *ownedShard) {
	if s.over.Load() || !s.work.awaitsSpace.CompareAndSwap(false, true) {
		return
	}

	time.AfterFunc(spaceLook, func() {
		s.work.awaitsSpace.Store(false)
		if s.gaugeSpace() == shard.SpaceShort {
			v.awaitSpace(s)
		} else {
			v.addShard(s)
		}
	})
}

// loop reviews one shard at a time. It ends with the host.
func (v *reviewer) loop() {
	defer close(v.done)
	for {
		select {
		case <-v.h.stop:
			return
		case <-v.kick:
		}
		v.mu.Lock()
		shards := v.queue
		v.queue = nil
		v.mu.Unlock()
		for _, s := range shards {
			v.reviewShard(s)
		}
	}
}

func (v *reviewer) reviewShard(s *ownedShard) {
	page := alarm.Step{Shard: s.lease.Shard(), Limit: reviewPage}
	warned := false
	if s.gaugeSpace() == shard.SpaceShort { // an earlier owner may have left alarms waiting
		v.awaitSpace(s)
	}
	for page.From, _ = shard.AlarmRange(); page.From != nil && !s.over.Load(); {
		select {
		case <-v.h.stop:
			return
		case <-time.After(reviewPause):
		}
		entries, next, err := s.readDue(&page)
		far := v.h.opts.ClockIsFar // then it is this clock that is wrong
		page.From = next
		if err != nil || far != nil && far() {
			v.retryShard(s)
			return
		}
		for _, e := range entries {
			id, part := work.Split(e.ID)
			ws, err := s.planPull(work.Stored(s.lease, id), e)
			if err != nil {
				v.retryShard(s)
			}
			if len(ws) == 0 {
				continue
			}
			if !warned && (part != "" || e.At > nowMilli()+alarm.FarRetry) {
				warned = true
				v.h.log.Warn("a clock was wrong, because crons or retries are impossibly far ahead",
					"effect", "they continue from now", "shard", page.Shard, "object", id)
			}
			select {
			case <-v.h.stop:
				return
			case v.chores <- struct{}{}:
				v.pullEntry(s, e)
			}
		}
	}
}

// pullEntry delivers chores until nothing behind e is too far ahead. Then it frees a place.
func (v *reviewer) pullEntry(s *ownedShard, e alarm.Entry) {
	id, part := work.Split(e.ID)
	var wrote atomic.Bool
	dueEvent{s: s}.deliverChore(id, func(r *run) ([]shard.Write, error) {
		s.mu.Lock()
		fires := part == "" && s.firing[id] != nil
		s.mu.Unlock()
		if fires { // a write would count as a new alarm
			return nil, nil
		}
		ws, err := s.planPull(r.work(), e)
		wrote.Store(len(ws) > 0)
		return ws, instanceOf(r.a).workFailed(err)
	}, func(result alarm.Result, _ int64) {
		if result != alarm.Settled {
			v.retryShard(s)
		} else if wrote.Load() {
			v.pullEntry(s, e)
			return
		}
		<-v.chores
	})
}

// planPull returns the writes that pull in what is behind an entry of the due index.
func (s *ownedShard) planPull(o work.Object, e alarm.Entry) ([]shard.Write, error) {
	now := nowMilli()
	switch _, part := work.Split(e.ID); {
	case part == work.PartSchedules: // even a near entry, which stands for later schedules too
		return o.PullIn(now)
	case part != "" || e.At <= now:
		return nil, nil
	}
	raw, _, err := o.Get(alarm.RecordKey(o.ID))
	old, ok := alarm.DecodeRecord(raw)
	if rec, pulled := old.PullIn(now); ok && pulled {
		return rec.Set(o.ID, old.Due), nil
	}
	// With another time than e, the alarm was woken already, and has failed again.
	if rec, woke := old.Wake(now); woke && old.Due == e.At && s.gaugeSpace() != shard.SpaceShort {
		return rec.Set(o.ID, old.Due), nil
	}
	return nil, err
}
