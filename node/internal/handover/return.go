package handover

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
)

const (
	returnMoves = 4 // concurrent moves, not counting those that wait for long events

	// Intervals between checks: while the ring prefers shards of this node elsewhere, and
	// otherwise.
	returnPause = 250 * time.Millisecond
	returnRest  = time.Second
)

// FollowRing notes which shards a newer ring prefers elsewhere: they go there at once.
func (h *Handover) FollowRing(old, r *ring.Ring) {
	if old == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range r.Shards() {
		if s := ring.ShardID(i); old.Owner(s) != r.Owner(s) {
			h.returnOf(s).Prefer()
		}
	}
	select {
	case h.news <- struct{}{}:
	default:
	}
}

// returnOf returns a shard's move.Return, creating it if needed. The caller holds the lock.
func (h *Handover) returnOf(s ring.ShardID) *move.Return {
	r := h.returns[s]
	if r == nil {
		r = new(move.Return)
		h.returns[s] = r
	}
	return r
}

// Run gives shards to the nodes that the ring prefers, until ctx ends.
func (h *Handover) Run(ctx context.Context) {
	t := time.NewTicker(returnPause)
	defer t.Stop()
	places := newPlaces(returnMoves)
	defer places.wg.Wait()
	exits := newPlaces(stopMoves)
	defer exits.wg.Wait()
	health := time.NewTicker(returnPause)
	defer health.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.news:
		case <-t.C:
		case <-health.C:
			if !h.isSick(h.cfg.Node) {
				continue
			}
		}
		r := h.cfg.Ring()
		if r == nil {
			continue
		}
		h.fleeIfSick(ctx, r, exits)
		h.passSystem(ctx, r)
		due, some := h.due(ctx, r)
		if some {
			t.Reset(returnPause)
		} else {
			t.Reset(returnRest)
		}
		for _, s := range due {
			places.move(func() { h.giveBack(ctx, s) })
		}
	}
}

func (h *Handover) giveBack(ctx context.Context, s ring.ShardID) {
	m, leaves := h.newMove().Insist(), h.leaves(h.cfg.Ring())
	if leaves && h.cfg.LeavesOnStop {
		m = move.Stop(h.now(), h.now()+h.cfg.DrainTimeout)
	}
	if leaves {
		m = m.Depart()
	}
	err := h.move(ctx, s, m, func() (ring.NodeID, bool) {
		r := h.cfg.Ring()
		if h.leaves(r) != leaves {
			return 0, false // Run begins a move of the other kind
		}
		return h.preferred(ctx, r, s)
	})
	switch {
	case err == nil || ctx.Err() != nil:
	case errors.Is(err, errKept):
		h.log.Info("the hand-over of a shard is postponed", "shard", s, "error", err)
	default:
		h.log.Warn("a shard was not given back to its preferred node", "shard", s, "error", err)
	}
}

// leaves reports whether this node is leaving the cluster.
func (h *Handover) leaves(r *ring.Ring) bool {
	me, _ := r.Member(h.cfg.Node)
	return me.State == ring.Leaving
}

// passSystem hands the system shard over if the ring removes this node's replica of it. That is so
// when the node leaves, or when fewer voters are enough and its replica was marked as outgoing
// before it became the leader.
func (h *Handover) passSystem(ctx context.Context, r *ring.Ring) {
	me, _ := r.Member(h.cfg.Node)
	a, _ := r.Group(ring.SystemGroup)
	to := a.Replicas[0].Node
	rep, _ := a.On(h.cfg.Node)
	stays := me.State.Stays() && rep.Role != ring.Outgoing
	if !stays && h.isSick(to) {
		to = h.Successor(ctx, ring.SystemGroup)
	}
	if stays || to == h.cfg.Node || !h.owns(ring.SystemGroup) ||
		!h.able(ctx, ring.SystemGroup, to) {
		return
	}
	if err := h.passGroup(ctx, ring.SystemGroup, to); err != nil && ctx.Err() == nil {
		h.log.Warn("the system shard was not handed over", "to", to, "error", err)
	}
}

// due returns the shards to move now. some says that the ring prefers a shard of this node
// elsewhere, whether it is due or not.
//
// A shard whose replica is to leave its group does not wait until it is due, and neither does any
// shard of a node that leaves. A shard may come back on a flapping network; if it waited each time,
// the node would need minutes to leave.
func (h *Handover) due(ctx context.Context, r *ring.Ring) (out []ring.ShardID, some bool) {
	leaves := h.leaves(r)
	for i := range r.Shards() {
		s := ring.ShardID(i)
		to, elsewhere := h.preferred(ctx, r, s)
		some = some || elsewhere
		if h.Moving(s) {
			continue
		}
		rep, _ := r.Shard(s).On(h.cfg.Node)
		mustGo := to != 0 && (rep.Role == ring.Outgoing || leaves || h.tooOld(s))
		if mustGo || h.isDue(s, to != 0) {
			out = append(out, s)
		}
	}
	return out, some
}

func (h *Handover) isDue(s ring.ShardID, able bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !able && h.returns[s] == nil {
		return false
	}
	return h.returnOf(s).Due(h.now(), able)
}

// preferred reports whether this node owns a shard that the ring prefers elsewhere, and the node
// that can take it now, 0 if there is none. A replica that is to leave its group falls back to any
// voter. If this node's program is too old for the shard, it chooses a node whose program suits it.
func (h *Handover) preferred(ctx context.Context, r *ring.Ring,
	s ring.ShardID) (to ring.NodeID, elsewhere bool) {
	if !h.owns(s.Group()) || h.shouldFlee(ctx, s.Group()) {
		return 0, false
	}
	if h.tooOld(s) {
		if to := h.suited(ctx, s); to != 0 && !h.isSick(to) {
			return to, true
		}
	}
	if to = r.Owner(s); to == h.cfg.Node {
		return 0, false
	}
	able := h.able(ctx, s.Group(), to)
	if able && !h.isSick(to) && h.mayTake(ctx, s, to) {
		return to, true
	}
	if rep, _ := r.Shard(s).On(h.cfg.Node); rep.Role == ring.Outgoing || able && h.leaves(r) {
		return h.Successor(ctx, s.Group()), true
	}
	return 0, true
}
