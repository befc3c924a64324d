package handover

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	// stopMoves bounds the concurrent moves, not counting those that wait for long events.
	stopMoves = 16
	stopPause = 20 * time.Millisecond // before failed hand-overs are retried
)

// places bounds how many shards move at a time. A move that waits for long events gives its place
// to the next one, so shards that are ready go first.
type places struct {
	free chan struct{}
	wg   sync.WaitGroup
}

func newPlaces(n int) *places { return &places{free: make(chan struct{}, n)} }

// move runs fn, which moves a shard, on a goroutine of its own as soon as there is a place.
func (p *places) move(fn func()) {
	p.free <- struct{}{}
	leave := sync.OnceFunc(func() { <-p.free })
	p.wg.Go(func() {
		t := time.AfterFunc(2*move.Long, leave)
		defer t.Stop()
		defer leave()
		fn()
	})
}

// Stop hands over all groups that this node owns, within DrainTimeout. Then it cancels the events
// that still run. A group that no node can take stays. Stop waits for a node that may be able to
// take it soon: one that has just come back keeps quiet for the length of a promise before it
// follows.
func (h *Handover) Stop(ctx context.Context) error {
	r := h.cfg.Ring()
	if r == nil {
		return nil
	}
	h.cfg.Groups.DeclineLeadership()
	declined := h.now()
	limit := declined + h.cfg.DrainTimeout
	for {
		var mu sync.Mutex
		var errs []error
		p := newPlaces(stopMoves)
		for g := range ring.GroupID(r.Shards() + 1) {
			if !h.owns(g) {
				continue
			}
			p.move(func() {
				if err := h.retryLeave(ctx, g, limit); err != nil {
					mu.Lock()
					defer mu.Unlock()
					errs = append(errs, err)
				}
			})
		}
		p.wg.Wait()
		if !h.cfg.Groups.MayFindSuccessor(ctx) {
			h.awaitHeartbeats(ctx, r, declined, limit)
			h.awaitWork(ctx, r, limit)
			return nil
		}
		if h.now() >= limit {
			return errors.Join(errs...)
		}
		time.Sleep(stopPause)
	}
}

// awaitHeartbeats keeps a node that has found no successor running until two heartbeats after it
// declined leadership. Its peers are probably stopping too, and those that began first still count
// on it. If it ended before they heard its refusal, they would hand shards to a dead node, and
// treat its silence as a failure.
func (h *Handover) awaitHeartbeats(ctx context.Context, r *ring.Ring,
	declined, limit time.Duration) {
	for g := range ring.GroupID(r.Shards() + 1) {
		if a, _ := r.Group(g); h.owns(g) && len(a.Replicas) > 1 {
			_ = sleep.For(ctx, min(declined+2*h.cfg.Heartbeat, limit)-h.now())
			return
		}
	}
}

// retryLeave repeats a failed hand-over at once, and not in the next round of Stop. A round lasts
// as long as its busiest shard, and the rest of the time may be too short for this one's events.
func (h *Handover) retryLeave(ctx context.Context, g ring.GroupID, limit time.Duration) error {
	for {
		err := h.leave(ctx, g, limit)
		if err == nil || h.now() >= limit || !h.cfg.Groups.MayFindSuccessor(ctx) ||
			sleep.For(ctx, stopPause) != nil || !h.owns(g) {
			return err
		}
	}
}

// leave hands one group over for a node that stops at limit.
func (h *Handover) leave(ctx context.Context, g ring.GroupID, limit time.Duration) error {
	successor := func() (ring.NodeID, bool) {
		to := h.Successor(ctx, g)
		return to, to != 0 || h.cfg.Groups.MayFindSuccessor(ctx)
	}
	if s, ok := g.Shard(); ok {
		return h.move(ctx, s, move.Stop(h.now(), limit).Depart(), successor)
	}
	to, _ := successor()
	if to == 0 {
		return errKept
	}
	return h.passGroup(ctx, g, to)
}
