package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Drained is the progress of a shard's drain.
type Drained struct {
	Paused bool // new events wait in their mailboxes
	// Nothing runs, and all writes and replies are safe: the shard may be handed over.
	Quiet bool
}

// DrainShard drains a shard before it goes to another node. It begins now if calls is 0, or as soon
// as no long event runs there: see Tenure.DrainSoon. Resume cancels the drain.
func (h *Host) DrainShard(s ring.ShardID, calls int) {
	if sh := h.open(s); sh != nil {
		sh.passDeathOn()
		sh.drain(calls)
	}
}

// Drained returns the progress of a shard's drain, and a channel that receives when that may have
// changed. A shard that is not open here is quiet.
func (h *Host) Drained(s ring.ShardID) (Drained, <-chan struct{}) {
	sh := h.open(s)
	if sh == nil {
		return Drained{true, true}, nil
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.drained, sh.changed
}

// OldestEvent names the event that has held up a shard's drain longest. The ID is zero if no event
// runs.
func (h *Host) OldestEvent(s ring.ShardID) (id actor.ID, method string) {
	if sh := h.open(s); sh != nil {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		if ev := sh.t.Oldest(); ev != nil {
			r := ev.Data.(*run)
			return r.root(), cmp.Or(r.origin(), r.calledName())
		}
	}
	return id, ""
}

// Deadlines says how the calls of a shard fare.
type Deadlines struct {
	Next   time.Time // the first deadline of the queued calls; zero: none
	Missed bool      // a reply waits at the output gate beyond its caller's deadline
	Idle   bool      // no event runs
}

// longPoll is the length from which an event is itself to blame for a missed deadline.
const longPoll = 5 * time.Second

// CheckDeadlines walks all mailboxes of a shard, so it is not for the path of a call.
func (h *Host) CheckDeadlines(s ring.ShardID) (d Deadlines) {
	sh := h.open(s)
	if sh == nil {
		return d
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	now := time.Now()
	sh.t.EachQueued(func(ev *tenure.Event) {
		if at := ev.Data.(*run).call.Deadline; at.After(now) &&
			(d.Next.IsZero() || at.Before(d.Next)) {
			d.Next = at
		}
	})
	sh.t.EachHeld(func(ev *tenure.Event) {
		r := ev.Data.(*run)
		d.Missed = d.Missed || !r.call.Deadline.IsZero() && r.call.Deadline.Before(now) &&
			time.Duration(r.took.Load()) < longPoll
	})
	d.Idle = sh.t.IsIdle()
	return d
}

// Resume cancels DrainShard. Queued events begin.
func (h *Host) Resume(s ring.ShardID) {
	if sh := h.open(s); sh != nil {
		sh.resume()
	}
}

// CutShard ends this node's tenure of a shard. Running events can no longer write or reply, and
// their callers learn that the calls may have run.
func (h *Host) CutShard(s ring.ShardID) {
	if sh := h.open(s); sh != nil {
		sh.cut()
	}
}

// NoteStop says that the node has begun to stop. A shard that no other node can take is not
// drained, so its workflows would otherwise go on until the stop cuts their attempts off.
func (h *Host) NoteStop() { h.stoppingOnce.Do(func() { close(h.stopping) }) }

// Stopping returns a channel that Host.NoteStop closes.
func (b *instance) Stopping() <-chan struct{} { return b.s.h.stopping }

// open returns a shard that is open here, or nil.
func (h *Host) open(s ring.ShardID) *ownedShard {
	if int(s) >= len(h.shards) {
		return nil
	}
	return h.shards[s].Load()
}

// Drain drains all shards now and waits until they are quiet. If ctx ends before that, the error
// says what is left.
//
// Unlike DrainShard it writes nothing. No handover follows, so the next owner finds the token
// unreleased anyway. And the majority may have stopped, so a write would never let the drain end.
func (h *Host) Drain(ctx context.Context) error {
	h.each(func(sh *ownedShard) { sh.drain(0) })
	var errs []error
	h.each(func(sh *ownedShard) { errs = append(errs, sh.waitQuiet(ctx)) })
	return errors.Join(errs...)
}

func (s *ownedShard) drain(calls int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving.CompareAndSwap(0, int64(s.h.clock())+1) && s.moving != nil {
		close(s.moving)
		s.moving = nil
	}
	if calls == 0 {
		s.t.Drain()
	} else {
		s.t.DrainSoon(calls)
	}
	s.applyLocked(nil)
}

func (s *ownedShard) resume() {
	s.mu.Lock()
	s.resumeAndUnlock()
}

func (s *ownedShard) resumeAndUnlock() {
	var buf acts
	out := s.t.Resume(buf[:0])
	if s.drained.Paused {
		s.pauseAlarms(false)
		s.pausePost(false)
	}
	s.drained = Drained{}
	s.leaving.Store(0)
	s.applyLocked(out)
	s.do(out)
}

// noteDrain reports the progress of the drain to the hand-over that waits for it. Call it with the
// lock held.
func (s *ownedShard) noteDrain() {
	if !s.drained.Paused {
		s.drained.Paused = true
		s.pauseAlarms(true)
		s.pausePost(true)
		s.notifyDrain()
	}
	if quiet := s.t.Quiet(); quiet != s.drained.Quiet {
		s.drained.Quiet = quiet
		s.notifyDrain()
	}
}

func (s *ownedShard) notifyDrain() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *ownedShard) waitQuiet(ctx context.Context) error {
	for {
		s.mu.Lock()
		quiet, running, held := s.drained.Quiet || s.over.Load(), s.t.Running(), s.t.Held()
		s.mu.Unlock()
		if quiet {
			return nil
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			return fmt.Errorf("shard %d: %d events still run and %d replies wait for their "+
				"writes: %w", s.lease.Shard(), running, held, context.Cause(ctx))
		}
	}
}

// cut ends the shard's tenure from this side: see CutShard.
func (s *ownedShard) cut() {
	var runs []*run
	s.mu.Lock()
	s.t.EachRunning(func(ev *tenure.Event) { runs = append(runs, ev.Data.(*run)) })
	s.mu.Unlock()
	s.lose(&shard.MovedError{Shard: s.lease.Shard(), HeldToken: s.lease.Token(),
		HeldEpoch: s.lease.Epoch(), Reason: "the node stopped"})
	for _, r := range runs {
		r.cancel()
	}
}
