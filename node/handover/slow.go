package handover

import (
	"time"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/handover/move"
	"github.com/ringfence/ringfence/ring"
)

// slowCalls is implemented by a Host that can pause the slow calls of a shard, and serve the rest.
type slowCalls interface {
	WatchSlowCalls(s ring.ShardID, calls int) host.SlowCalls
	PauseSlowCalls(s ring.ShardID, pause bool)
	ForgetSlowCalls(ring.ShardID)
}

var _ slowCalls = (*host.Host)(nil)

// step is m.Step. For a move that spares young work, it also drives the partial pauses.
func (h *Handover) step(s ring.ShardID, m *move.Move, f move.Facts) (move.Action, time.Duration) {
	calls, ok := h.cfg.Host.(slowCalls)
	if !ok || !m.Spares() {
		return m.Step(h.now(), f)
	}

	found := calls.WatchSlowCalls(s, move.SlowCalls)
	f.Oldest = time.Duration(found.Oldest) * move.Long
	if !found.Deadline.IsZero() {
		f.Deadline = found.Deadline.Sub(h.began)
	}

	do, again := m.Step(h.now(), f)
	calls.PauseSlowCalls(s, m.PausesSlowCalls())
	return do, again
}

func (h *Handover) forgetSlowCalls(s ring.ShardID) {
	if calls, ok := h.cfg.Host.(slowCalls); ok {
		calls.ForgetSlowCalls(s)
	}
}
