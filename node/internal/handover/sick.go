package handover

import (
	"context"

	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
)

// sickness is implemented by Groups that know which nodes should own no shard.
type sickness interface {
	IsSick(ring.NodeID) bool
	ShouldRetreat(context.Context, ring.GroupID) bool
	ExtendGrace(ring.GroupID)
	IsCutOff() bool
}

var _ sickness = (*replica.Driver)(nil)

func (h *Handover) isSick(n ring.NodeID) bool {
	s, ok := h.cfg.Groups.(sickness)
	return ok && s.IsSick(n)
}

// shouldFlee reports whether this node is sick, and owns a group that others would serve better.
func (h *Handover) shouldFlee(ctx context.Context, g ring.GroupID) bool {
	s, ok := h.cfg.Groups.(sickness)
	return ok && h.owns(g) && s.ShouldRetreat(ctx, g)
}

// fleeIfSick begins to hand over the groups of a sick node. They would go by themselves in the end,
// but that would fail the calls under way.
func (h *Handover) fleeIfSick(ctx context.Context, r *ring.Ring, p *places) {
	if !h.isSick(h.cfg.Node) {
		return
	}
	for g := range ring.GroupID(r.Shards() + 1) {
		if s, ok := g.Shard(); ok && h.Moving(s) || !h.shouldFlee(ctx, g) {
			continue
		}
		p.move(func() {
			if err := h.fleeGroup(ctx, g); err != nil && ctx.Err() == nil {
				h.log.Debug("a shard has not left this slow node yet", "group", g, "error", err)
			}
		})
	}
}

func (h *Handover) fleeGroup(ctx context.Context, g ring.GroupID) error {
	s, ok := g.Shard()
	if !ok {
		return h.passGroup(ctx, g, h.Successor(ctx, g))
	}
	m := move.Flee(h.now()).UpTo(h.cfg.MovePause)
	return h.move(ctx, s, m, func() (ring.NodeID, bool) {
		if !h.shouldFlee(ctx, g) {
			return 0, false
		}
		h.cfg.Groups.(sickness).ExtendGrace(g)
		return h.Successor(ctx, g), true
	})
}

// addHarm adds the facts that tell a sick node how much its hand-over may cost.
func (h *Handover) addHarm(s ring.ShardID, f *move.Facts) {
	f.Unfit = h.cfg.ClockIsWrong != nil && h.cfg.ClockIsWrong()
	// The calls that a broken link fails never arrive here, so they cannot be counted.
	f.Harms = h.cfg.Groups.(sickness).IsCutOff()
	if h.cfg.Deadlines == nil {
		return
	}
	d := h.cfg.Deadlines(s)
	f.Idle, f.Harms = d.Idle, f.Harms || d.Missed
	if !d.Next.IsZero() {
		f.Deadline = d.Next.Sub(h.began)
	}
}
