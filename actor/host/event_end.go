package host

import (
	"errors"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// end commits what r has written, and tells the Tenure how its code has ended. It returns the next
// event for the calling goroutine to run.
func (s *ownedShard) end(r *run, e ending) (*tenure.Activation, *run) {
	r.endPostponing()
	r.leaveInquiry(e)
	if e == retired {
		return s.retire(r)
	}
	var buf acts
	r.codeEnded()
	var staged *staging
	if r.isLarge() {
		defer r.large.ended()
		if e, staged = r.stageLast(e); staged != nil {
			defer staged.end()
		}
	}
	writes := r.seal(e)
	if p := (spacing{r}); e == returned && len(writes) > 0 && staged == nil && p.applies() {
		if err := p.admit(writes); err != nil {
			e = r.fail(resetting, err)
		}
	}
	if _, unheard := r.kind.(task); unheard {
		r.report(r.res.Err)
	}
	r.paceBatch(measureBatch(writes), nil)
	small := r.listLastRanges(e, writes)
	var full spaceWait
	for {
		s.mu.Lock()
		var ws []shard.Write
		var commits bool
		e, ws, commits = s.beforeCommit(r, e, writes)
		out, err := buf[:0], error(nil)
		if commits && len(ws) > 0 {
			out, err = r.commit(out, ws, small)
		}
		if err == nil && staged != nil && commits && !s.t.IsLost() {
			return s.endLarge(slices.Clone(out), staged, ws)
		}
		if err == nil {
			out = s.afterCommit(out, r, e, ws, commits)
			s.applyLocked(out) // not in afterCommit: it leads back here, so buf would escape
			return s.perform(out)
		}
		space := s.awaitSpace()
		s.mu.Unlock()
		if errors.Is(err, shard.ErrTooLarge) {
			e = r.fail(resetting, tooLarge(r.Object))
			continue
		}
		r.waits()
		if err := full.wait(nil, r.remaining(), space); err != nil {
			e = r.fail(resetting, err)
		}
	}
}

// listLastRanges is listSmallRanges for the last batch of r.
func (r *run) listLastRanges(e ending, writes []shard.Write) *smallRanges {
	if e != returned {
		return nil
	}
	if c, ok := r.kind.(interface{ planned() []shard.Write }); ok {
		writes = c.planned()
	}
	if ranges := findRanges(writes); len(ranges) > 0 {
		return instanceOf(r.a).listSmallRanges(ranges)
	}
	return nil
}

// beforeCommit decides how r ends, and completes its last batch. commits is false if the batch must
// be dropped. It runs with the lock held, and again if the lease has no room for the batch.
func (s *ownedShard) beforeCommit(r *run, e ending,
	writes []shard.Write) (_ ending, _ []shard.Write, commits bool) {
	if b := r.b; b != nil && e != skipped {
		if err := b.broken.Load(); err != nil {
			if e != constructorFailed {
				e = resetting
			}
			r.fail(e, err.of(actor.Ran))
		}
	}
	if e != returned || s.t.Broken(&r.Event) != 0 {
		return e, writes, false
	}
	return e, r.kind.lastBatch(r, writes), true
}

// afterCommit puts r's reply and messages at the output gate. It runs once, under the same hold of
// the lock as the commit: the Tenure must number batches in the lease's order.
func (s *ownedShard) afterCommit(out []tenure.Action, r *run, e ending, writes []shard.Write,
	committed bool) []tenure.Action {
	if committed && !s.t.IsLost() {
		r.kind.submitted(r)
	}
	if r.fate == writesDropped && e == returned { // the batch has only the host's records
		e = resetting
		if committed && len(writes) > 0 && !s.t.IsLost() {
			out = s.t.Submit(out, r.a, writes)
		}
	}
	box := s.endSockets(r, e)
	out = s.endProbation(s.ended(out, r, e, writes), r)
	if box != nil {
		out = s.t.AwaitGate(out, r.a, box)
	}
	r.attemptEnded()
	return out
}

func (s *ownedShard) ended(out []tenure.Action, r *run, e ending,
	writes []shard.Write) []tenure.Action {
	end := tenure.End{Writes: writes, Unconfirmed: r.unconfirmed, Reply: &r.res,
		Bytes: len(r.res.Value) + callOverhead, Proved: r.proved,
		Denied: r.deeds.Load()&wasDenied != 0 || instanceOf(r.a).has(readDenied)}
	switch e {
	case returned:
		return s.t.Ended(out, &r.Event, end)
	case skipped:
		return s.t.Skip(out, &r.Event, &r.res)
	case constructorFailed:
		out = s.alarmReset(out, r.a, r.res.Err)
		s.h.counts.resets.Add(1)
		shared := r.res // shared by all events that waited for the constructor; each one copies it
		end.Reply = &shared
		noteResets(r.a, true)
		return s.t.Failed(out, &r.Event, end)
	default:
		s.h.counts.resets.Add(1)
		cause := r.res.Err
		if r.fate == writesDropped {
			cause = droppedError(r.Object)
		}
		others := &Result{Err: fatal{err: cause}.of(actor.MayHaveRun)}
		var queued any
		if r.b != nil {
			r.b.broken.CompareAndSwap(nil, &fatal{err: others.Err})
			if f := r.b.broken.Load(); f.all {
				queued = &Result{Err: f.of(actor.DidNotRun)}
			}
		}
		s.cancelEvents(r.a, r)
		noteResets(r.a, queued != nil)
		out = s.alarmReset(out, r.a, cause)
		return s.t.Reset(out, &r.Event, end, others, queued)
	}
}

// cancelEvents ends the contexts of the events in progress on a, which is about to be reset. except
// may be nil. Called with the lock held.
func (s *ownedShard) cancelEvents(a *tenure.Activation, except *run) {
	var others []*run
	a.EachInProgress(func(ev *tenure.Event) {
		if o := ev.Data.(*run); o != except {
			others = append(others, o)
		}
	})
	if len(others) > 0 {
		// Use a new goroutine, because the events' locks must be taken before the shard's.
		go func() {
			for _, o := range others {
				o.cancel()
			}
		}()
	}
}
