package host

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/event"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// scheduleEvent runs the first of an object's schedules that is due. A reset may answer it while
// its code runs, so what respond reads is atomic.
type scheduleEvent struct {
	dueEvent
	postponed
	labelled
	retried
	call  Call
	limit *time.Timer // of the method's time; nil until it begins

	picked   atomic.Pointer[work.Schedule] // nil until one is found
	next     atomic.Int64                  // if none is: work.Turn.Next
	told     atomic.Bool                   // the scheduler has heard of the delivery's end
	recorded atomic.Bool                   // the last batch says what has become of the schedule

	tidy  []shard.Write  // work.Turn.Writes
	ran   bool           // the event's writes say what has become of the schedule
	after *work.Schedule // what they store

	joined atomic.Pointer[tracing.Context] // see flowRun.JoinTrace
}

func (e *scheduleEvent) execute(r *run) ending {
	b, s := instanceOf(r.a), r.s
	s.mu.Lock()
	running := slices.Clone(s.work.running[r.Object])
	s.mu.Unlock()
	turn, err := r.work().Turn(nowMilli(), running, r.class.policy.Interleaved)
	if err != nil {
		return r.fail(skipped, notRun(b.workFailed(err)))
	}
	if turn.Run == nil {
		e.tidy = turn.Writes
		e.next.Store(turn.Next)
		return returned
	}
	if !e.begin(r, turn.Run) {
		return skipped
	}
	if end := r.admitCode(turn.Run.Next() <= s.probation.orphan); end != notEnded {
		return end
	}
	if end := r.activate(); end != notEnded {
		return end
	}
	if r.class.policy.Interleaved {
		e.overlap(turn.Next)
	}
	return e.fire(r, turn.Run)
}

// overlap tells the scheduler that the object's next schedule need not wait for this one. The
// scheduler bounds such schedules apart. Otherwise all that are due after an outage would be in
// memory at once.
func (e *scheduleEvent) overlap(next int64) {
	lease := e.s.lease
	e.s.h.withAlarms(func(a *alarm.Schedule) {
		switch {
		case !a.BeginOverlap(e.slot):
		case e.told.CompareAndSwap(false, true):
			a.Done(lease.Shard(), lease.Token(), e.slot, alarm.Settled, next, afterMilli(), 0)
		default:
			a.EndOverlap(e.slot)
		}
	})
}

// begin notes that a schedule runs, unless a reset has answered the event already.
func (e *scheduleEvent) begin(r *run, run *work.Schedule) bool {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.t.Broken(&r.Event) != 0 {
		return false
	}
	if s.work.running == nil {
		s.work.running = map[actor.ID][]string{}
	}
	s.work.running[r.Object] = append(s.work.running[r.Object], run.Name)
	e.picked.Store(run)
	return true
}

// fire runs the method, unless the constructor has changed the schedule.
func (e *scheduleEvent) fire(r *run, run *work.Schedule) ending {
	b, o := r.b, r.work()
	now, err := o.Schedule(run.Name)
	var raw []byte
	if err == nil {
		raw, err = o.Argument(run.Name)
	}
	if err != nil {
		return r.fail(returned, hosting.Returned(b.workFailed(err)))
	}
	if now == nil || now.Nonce != run.Nonce {
		if now != nil && now.For > nowMilli() {
			b.Notice("the constructor of " + r.Object.Class + " has postponed a schedule that " +
				"was due, so its method " + run.Method + " may never run; declare it with the " +
				"same time each time, or in a method")
		}
		e.ran = true
		return returned
	}
	b.enterMethod(run)
	defer b.leaveMethod(run)
	m, arg, failure := r.decode(run.Method, raw)
	if failure == nil {
		r.s.h.counts.schedulesRun.Add(1)
		e.limit = b.limitTime("the scheduled method ran for too long")
		defer e.limit.Stop()
		ctx := context.WithValue(r, event.DueKey{}, time.UnixMilli(run.For).UTC())
		_, _, err := m.Call(ctx, b.object, arg, encodingOf(raw))
		r.settle(err, !retry.IsResult(err))
		if err != nil {
			failure = hosting.Returned(err)
		}
	}
	record := func(o work.Object) (ws []shard.Write, err error) {
		ws, e.after, err = o.Ran(run, endOf(failure, failure != nil && !retry.IsResult(failure)))
		return ws, err
	}
	err = b.addLast(r, func() ([]shard.Write, error) {
		return b.occasions.planChange(o, run.Name, record)
	})
	if err != nil { // the method's writes must not stay without these
		return r.fail(resetting, hosting.Returned(err))
	}
	e.ran = true
	if failure != nil {
		return r.fail(returned, failure)
	}
	return returned
}

func endOf(err *actor.Error, again bool) work.End {
	e := work.End{Retry: again, Now: afterMilli(), Jitter: rand.Float64()}
	if err != nil {
		e.Error = textOf(err)
	}
	return e
}

func (e *scheduleEvent) lastBatch(r *run, writes []shard.Write) []shard.Write {
	r.unconfirmed = false
	if e.tidy != nil { // no code has run, so there are no other writes
		return e.tidy
	}
	return writes
}

func (e *scheduleEvent) submitted(*run) { e.recorded.Store(e.ran) }

func (e *scheduleEvent) respond(r *run, res *Result) {
	run := e.picked.Load()
	switch until := e.until.Load(); {
	case run == nil && res.Err == nil:
		e.s.dropUnused(r.Object)
		e.end(alarm.Settled, e.next.Load())
	case until != 0:
		e.end(alarm.Quarantined, until)
	case run == nil:
		e.end(alarm.Failed, 0)
	case e.recorded.Load():
		e.note(run, e.after, res.Err)
		e.end(alarm.Settled, 0)
	default:
		e.recordFailure(run, res.Err)
	}
}

// recordFailure stores the retry of a run whose own writes were dropped, or that did not begin.
func (e *scheduleEvent) recordFailure(s *work.Schedule, failure *actor.Error) {
	var after atomic.Pointer[work.Schedule]
	e.deliverChore(e.call.Object, func(r *run) ([]shard.Write, error) {
		ws, next, err := r.work().Ran(s, endOf(failure, true))
		after.Store(next)
		return ws, instanceOf(r.a).workFailed(err)
	}, func(v alarm.Result, until int64) {
		if v == alarm.Settled {
			e.note(s, after.Load(), failure)
		}
		e.end(v, until)
	})
}

// note counts and logs how a run has ended, because no caller gets its error. after is what is
// stored.
func (e *scheduleEvent) note(run, after *work.Schedule, err *actor.Error) {
	h, id := e.s.h, e.call.Object
	key := failingKey{id, KindSchedule, run.Name}
	if after != nil && after.Failure.Tries > 0 {
		h.counts.schedulesFailed.Add(1)
		h.log.Warn("a schedule failed", "effect", "it is retried", "object", id, "schedule",
			run.Name,
			"tries", after.Failure.Tries, "error", after.Failure.Error)
		var code actor.Code
		if err != nil {
			code = err.Code
		}
		e.s.fails(key, failing{method: run.Method, Failure: after.Failure,
			code: code, stuck: code == actor.CodeNewerState,
			still: func(o work.Object) bool {
				s, err := o.Schedule(run.Name)
				return err != nil || s != nil && s.Nonce == run.Nonce && s.Failure.Tries > 0
			}})
		return
	}
	if run.Failure.Tries > 0 {
		e.s.recovers(key)
	}
	if err != nil {
		h.counts.unheardErrors.Add(1)
		h.log.Warn("a schedule ended with an error", "effect", "it is not retried", "object", id,
			"schedule", run.Name, "error", textOf(err))
	}
}

func (e *scheduleEvent) refuse(*run, tenure.Why, actor.Outcome, *shard.MovedError) {
	e.end(alarm.Refused, 0)
}

// end lets the schedule run again, and tells the scheduler.
func (e *scheduleEvent) end(v alarm.Result, at int64) {
	s, id := e.s, e.call.Object
	if run := e.picked.Load(); run != nil {
		s.mu.Lock()
		names := slices.DeleteFunc(s.work.running[id], func(n string) bool { return n == run.Name })
		s.work.running[id] = names
		if len(names) == 0 {
			delete(s.work.running, id)
		}
		s.mu.Unlock()
		if run.For > nowMilli()+stepBack.Milliseconds() { // the clock stepped back during the run
			s.h.reviewer.addShard(s)
		}
	}
	if e.told.CompareAndSwap(false, true) {
		e.done(v, at)
		return
	}
	// A delivery may have come while the schedule counted as running, and have found nothing to do.
	look := alarm.Change{Entry: alarm.Entry{At: e.picked.Load().Next(), ID: e.slot}}
	s.h.withAlarms(func(a *alarm.Schedule) {
		a.EndOverlap(e.slot)
		a.Change(s.lease.Shard(), s.lease.Token(), []alarm.Change{look})
	})
}
