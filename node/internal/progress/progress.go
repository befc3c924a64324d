package progress

import (
	"math"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// The estimate is withdrawn if no move has ended for stallTime, and for stallGaps times the longest
// gap so far.
const (
	stallTime = 30 * time.Second
	stallGaps = 3
)

// Meter follows one rebalancing after another. The zero value is ready to use.
type Meter struct {
	counts   ops.Rebalancing
	began    time.Duration
	advanced time.Duration // when a move last ended
	gap      time.Duration // the longest time without that
}

// IsActive reports whether a rebalancing is in progress.
func (m *Meter) IsActive() bool { return m.counts.Replicas.Total > 0 }

// Observe records the moves that remain. Hand-overs alone do not begin a rebalancing, because they
// follow every restart.
func (m *Meter) Observe(now time.Duration, replicas, handOvers int) {
	if replicas == 0 && (handOvers == 0 || !m.IsActive()) {
		*m = Meter{}
		return
	}
	if !m.IsActive() {
		m.began, m.advanced = now, now
	}
	if updateCount(&m.counts.Replicas, replicas)+updateCount(&m.counts.HandOvers, handOvers) > 0 {
		m.gap, m.advanced = max(m.gap, now-m.advanced), now
	}
}

// updateCount raises the total if more moves remain than before, as after a second join.
func updateCount(c *ops.MoveCount, remaining int) (ended int) {
	ended = max(0, c.Total-c.Done-remaining)
	c.Done += ended
	c.Total = c.Done + remaining
	return ended
}

// Report returns the progress, or nil if no rebalancing is in progress.
func (m *Meter) Report(now time.Duration) *ops.Rebalancing {
	if !m.IsActive() {
		return nil
	}
	r, idle := m.counts, now-m.advanced
	done := r.Replicas.Done + r.HandOvers.Done
	if done > 0 && idle < max(stallTime, stallGaps*m.gap) {
		// Small shards finish first, so an overdue move must raise the estimate.
		each := (m.advanced - m.began + max(0, idle-m.gap)) / time.Duration(done)
		left := each * time.Duration(r.Replicas.Total+r.HandOvers.Total-done)
		r.SecondsLeft = int(math.Ceil(max(left-min(idle, m.gap), each).Seconds()))
	}
	return &r
}
