package handover

import (
	"math"
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/ring"
)

// slowCalls is implemented by a Host that can pause the slow calls of a shard, and serve the rest.
type slowCalls interface {
	WatchSlowCalls(ring.ShardID, host.Watch) host.SlowCalls
	PauseSlowCalls(s ring.ShardID, pause bool, due time.Time)
	ForgetSlowCalls(ring.ShardID)
}

var _ slowCalls = (*host.Host)(nil)

// step is m.Step for a move that has begun at began. It also drives the partial pauses.
func (h *Handover) step(s ring.ShardID, m *move.Move, began time.Duration,
	f move.Facts) (move.Action, time.Duration) {
	calls, ok := h.cfg.Host.(slowCalls)
	if !ok || !m.Watches() {
		return m.Step(h.now(), f)
	}

	const slowTime = time.Duration(move.SlowCalls) * move.Long
	f.Young = h.hasWork(s, slowTime, h.cfg.DrainTimeout)
	f.Old = h.hasWork(s, h.cfg.DrainTimeout, math.MaxInt64)
	f.OnlyTimers = h.cfg.Work != nil && h.cfg.Work.HasOnlyTimers(int(s), slowTime)
	w := host.Watch{Calls: move.SlowCalls, Brief: m.Brief()}
	if h.hasWork(s, slowTime, h.now()-began-1) {
		w.Lingering = host.NewWork
	} else if f.Young {
		w.Lingering = host.YoungWork
	}

	found := calls.WatchSlowCalls(s, w)
	f.Oldest = time.Duration(found.Oldest) * move.Long
	if !found.Deadline.IsZero() {
		f.Deadline = found.Deadline.Sub(h.began)
	}

	do, again := m.Step(h.now(), f)
	if m.MovesCut() {
		h.grantGrace(s, m)
	}
	calls.PauseSlowCalls(s, m.PausesSlowCalls(), h.began.Add(m.Due(h.now())))
	return do, again
}

func (h *Handover) forgetSlowCalls(s ring.ShardID) {
	if calls, ok := h.cfg.Host.(slowCalls); ok {
		calls.ForgetSlowCalls(s)
	}
}
