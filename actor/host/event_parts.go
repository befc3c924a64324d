package host

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// This file is the loop around package parts. An event keeps its turn from its first part to the
// end of its fold, so no other event sees half of it. If it cannot go on, the object is reset.

// staging is the way of an event's overflow into its object.
type staging struct {
	parts.Stage
	r        *run
	overflow *batch.Overflow
	feed     feed
	ended    bool
	endTurn  func() // nil until the event has its tree's turn to fold

	growth      *limit.Growth // nil until the event has lacked room
	usesReserve bool          // it was admitted during a shortage, because it deletes
}

// errOverflow says that a batch cannot be submitted before its overflow is staged.
var errOverflow = errors.New("the event has an overflow")

// beginStaging takes the overflow out of the event's batch, and returns the other writes. The
// event's other goroutines wait until staging.end. Call it with the run's lock held.
func (r *run) beginStaging() (*staging, []shard.Write, *actor.Error) {
	if err := r.pending.Gather(); err != nil {
		return nil, nil, r.explainFile(err)
	}

	st := &staging{Stage: parts.Stage{Object: r.root(), Name: rand.Uint64()}, r: r,
		overflow: r.pending.Overflow, feed: feed{r: r, claim: &r.large.file.claim}}
	for _, w := range st.CommitBy(r.Object) {
		r.pending.Add(w)
	}
	r.keepVersion()
	r.pending.Overflow, r.pending.Gates = nil, true
	r.large.storing = make(chan struct{})
	return st, append([]shard.Write(nil), r.pending.Writes...), nil
}

// pushLarge stages, commits and folds what r has written, in the middle of its method.
func (r *run) pushLarge(outward bool) error {
	b := r.b
	r.lockBatch()
	if r.over || r.pending.Top != nil || r.pending.Overflow == nil && r.large.spoiled == nil {
		r.mu.Unlock()
		return nil // submit says what is wrong, if anything is
	}

	var st *staging
	var others []shard.Write
	failure := r.large.spoiled
	if failure == nil {
		st, others, failure = r.beginStaging()
	}
	r.mu.Unlock()

	if st != nil {
		defer st.end()
		failure = st.store(others)
	}
	if failure == nil {
		// Neither wait ends with the caller's deadline: the batch has the commit by now.
		wait := make(chan tenure.Why, 1)
		err := b.submitWhenFree(nil, r, st, nil, wait, outward)
		if err == nil {
			err = b.settled(context.Background(), r, wait)
		}
		failure = st.explain(err)
	}
	if failure == nil {
		failure = st.fold()
	}
	if failure == nil {
		return nil
	}

	r.resetAfter(failure)
	return cmp.Or(b.standing(r), error(failure))
}

// resetAfter resets the object, whose memory may hold what was not stored.
func (r *run) resetAfter(err *actor.Error) {
	b := r.b
	if !r.s.over.Load() {
		b.broken.CompareAndSwap(nil, &fatal{err: err, unsure: err.Outcome == actor.MayHaveRun})
		b.interrupt(b.broken.Load())
	}
}

// stageLast stores the overflow of a large event whose code has ended with e. The result is nil if
// the last batch commits no parts.
func (r *run) stageLast(e ending) (_ ending, st *staging) {
	r.lockBatch()
	r.over = true
	r.pending.Rollback()

	var others []shard.Write
	var failure *actor.Error
	switch {
	case e != returned || r.fate == writesDropped || r.b.broken.Load() != nil:
	case r.large.spoiled != nil:
		failure = r.large.spoiled
	case r.large.lacksSpace && r.res.Err != nil:
		own := *r.res.Err
		own.Reset, failure = true, &own
	case r.pending.Overflow != nil:
		st, others, failure = r.beginStaging()
	}
	if st == nil {
		r.large.file.close()
	}
	r.mu.Unlock()

	if st != nil {
		failure = st.store(others)
		st.admitOthers()
	}
	if failure == nil {
		return e, st
	}

	if st != nil {
		st.end()
	}
	return r.fail(resetting, failure), nil
}

// endLarge is the rest of ownedShard.end for an event whose last batch ws commits parts, and has
// just gone to the lease. Call it with the lock held.
func (s *ownedShard) endLarge(out []tenure.Action, st *staging,
	ws []shard.Write) (*tenure.Activation, *run) {
	r := st.r
	r.kind.submitted(r)
	out = s.t.Submit(out, r.a, ws)
	s.applyLocked(out)
	s.do(out)

	if err := st.fold(); err != nil {
		r.resetAfter(err)
	}
	st.end()

	s.mu.Lock()
	out = s.afterCommit(nil, r, returned, nil, false)
	s.applyLocked(out)
	return s.perform(out)
}

// store stores the parts, and waits until they may be committed. others are the writes of the batch
// that will do that.
func (st *staging) store(others []shard.Write) *actor.Error {
	r, space := st.r, spacing{st.r}
	r.waits()

	for from := []byte(nil); ; {
		// The other replicas may have less room than this one. After the commit it is too late.
		if from == nil || !st.usesReserve && space.applies() {
			if err := st.awaitRoom(others); err != nil {
				return err
			}
		}

		ws, err := st.overflow.Part(from)
		if err != nil {
			return r.explainFile(err)
		}
		if ws == nil {
			st.endTurn = r.awaitFoldTurn()
			return st.explain(r.finishFold())
		}
		if err := st.feed.store(st.Store(ws)); err != nil {
			return st.explain(err)
		}
		from = parts.After(ws)
	}
}

// explain returns the error of an event that could not store a batch, or nil.
func (st *staging) explain(err error) *actor.Error {
	if err == nil {
		return nil
	}

	e := *hosting.Returned(cmp.Or(st.r.b.standing(st.r), err))
	e.Outcome, e.Remote, e.Reset = actor.Ran, true, true
	return &e
}

// fold applies the committed parts. It takes them from the temporary file, because a read of the
// stored ones would push all else out of the node's cache.
func (st *staging) fold() *actor.Error {
	r := st.r
	r.s.h.counts.largeEvents.Add(1)
	if r.trace != nil {
		r.trace.writes.Add(int64(st.overflow.Len()))
	}

	err := st.feed.fold(st.Stage, st.overflow.Part)
	if err == nil {
		return nil
	}

	e := st.explain(err)
	e.Outcome = actor.MayHaveRun
	return e
}

// admitOthers lets the event's other goroutines go on.
func (st *staging) admitOthers() {
	r := st.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.large.storing != nil {
		close(r.large.storing)
		r.large.storing = nil
	}
}

// end frees the temporary file, and sees to what the event has left undone.
func (st *staging) end() {
	if st.ended {
		return
	}
	st.ended = true

	r := st.r
	r.mu.Lock()
	r.large.file.close()
	r.mu.Unlock()
	st.admitOthers()
	if st.endTurn != nil {
		st.endTurn()
	}
	if st.feed.isOpen {
		r.s.tidyStage(st.Stage)
	}
}

// findFold returns the committed stage of an object, if it has one. The records must be loaded.
func (s *ownedShard) findFold(id actor.ID) (parts.Stage, bool) {
	return parts.Committed(id, s.unfinished.known()[id])
}

// tidyStages deals with the large events that earlier owners have left. Call it before the first
// event of the token, whose parts it would take for such.
func (s *ownedShard) tidyStages() error {
	records, errRecords := s.unfinished.load(s.lease)
	stages, err := parts.List(s.lease)
	if err = cmp.Or(errRecords, err); err != nil {
		return err
	}

	for _, stage := range stages {
		if committed, _ := s.findFold(stage.Object); stage != committed {
			s.tidyStage(stage)
		}
	}
	for id := range records {
		if stage, ok := s.findFold(id); ok {
			s.tidyStage(stage)
		}
	}
	return nil
}

// tidyStage has a stage folded if it is committed, and otherwise removed. Its event must be unable
// to commit it. It does not wait; if it fails, the object's next event or the next owner goes on.
func (s *ownedShard) tidyStage(stage parts.Stage) {
	if committed, _ := s.findFold(stage.Object); stage == committed {
		nothing := func(*run) ([]shard.Write, error) { return nil, nil } // see run.foldFirst
		s.deliverChore(&chore{Call: Call{Object: stage.Object}, plan: nothing}, 0)
		return
	}

	go s.noteDurably(stage.Object, func() ([]shard.Write, error) { return stage.Removal(), nil }, nil)
}
