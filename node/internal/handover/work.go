package handover

import (
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Work is the work of objects that outlasts their events: see Work in actor/internal/family.
type Work interface {
	Depart(shard int, deadline func(began time.Time) time.Time)
	HasAged(shard int, least, most time.Duration) bool
	HasOnlyTimers(shard int, least time.Duration) bool
	Needs(shard int) bool
}

// grantGrace must come before a shard is drained. Otherwise the shard would look quiet.
func (h *Handover) grantGrace(s ring.ShardID, m *move.Move) {
	if g, begins := m.NextGrace(h.now()); begins && h.cfg.Work != nil {
		h.depart(int(s), g)
	}
}

func (h *Handover) depart(shard int, g move.Grace) {
	h.cfg.Work.Depart(shard, func(began time.Time) time.Time {
		return h.began.Add(g.Deadline(began.Sub(h.began)))
	})
}

func (h *Handover) mustPauseForWork(s ring.ShardID, m *move.Move) bool {
	least, most, ok := m.PausesFor(h.now())
	return ok && h.hasWork(s, least, most)
}

func (h *Handover) hasLingeringWork(s ring.ShardID) bool {
	return h.hasWork(s, h.cfg.MovePause, math.MaxInt64)
}

// hasWork reports whether a shard has Work whose age is between two bounds.
func (h *Handover) hasWork(s ring.ShardID, least, most time.Duration) bool {
	return h.cfg.Work != nil && h.cfg.Work.HasAged(int(s), least, most)
}

func (h *Handover) endGrace(s ring.ShardID) {
	if h.cfg.Work != nil {
		h.cfg.Work.Depart(int(s), nil)
	}
}

// awaitWork serves the shards that no node could take while Work needs them. So the only node of a
// cluster lets work finish, too.
func (h *Handover) awaitWork(ctx context.Context, r *ring.Ring, limit time.Duration) {
	if h.cfg.Work == nil {
		return
	}
	grace := move.StopGrace(limit)
	for s := range r.Shards() {
		h.depart(s, grace) // tells which timers can fire in time
		defer h.endGrace(ring.ShardID(s))
	}
	isNeeded := func() bool {
		for s := range r.Shards() {
			if h.cfg.Work.Needs(s) && h.owns(ring.ShardID(s).Group()) {
				return true
			}
		}
		return false
	}
	for h.now() < grace.End() && isNeeded() {
		if sleep.For(ctx, stopPause) != nil {
			return
		}
	}
}
