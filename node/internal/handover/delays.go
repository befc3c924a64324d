package handover

import (
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/move"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// delay is the event that a move waits for.
type delay struct {
	object, method string
	since          time.Duration // when the move began to wait
}

// noteDelay records the event that holds up a move. Call it after a Drain or before a Resume:
// during a rest, the oldest event may be a harmless one.
func (h *Handover) noteDelay(s ring.ShardID, m *move.Move) {
	if h.cfg.OldestEvent == nil {
		return
	}
	id, method := h.cfg.OldestEvent(s)
	if id.IsZero() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.delays[s] = delay{id.String(), method, h.now() - m.Waited()}
}

// forgetDelay is for a move that has ended, or waits for a node and not for an event.
func (h *Handover) forgetDelay(s ring.ShardID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.delays, s)
}

// Delays returns the moves that wait for events, in the order of their shards.
func (h *Handover) Delays() (all []ops.DelayedMove) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range slices.Sorted(maps.Keys(h.delays)) {
		d := h.delays[s]
		all = append(all, ops.DelayedMove{Shard: int(s), Object: d.object, Method: d.method,
			Waited: h.now() - d.since})
	}
	return all
}
