package control

import (
	"time"

	"github.com/ringfence/ringfence/node/internal/progress"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// measuredProgress is the progress that a sequencer has seen in its tenure.
type measuredProgress struct {
	progress.Meter
	epoch ring.Epoch    // of the last measurement
	at    time.Duration // likewise
}

// measureProgress counts the remaining moves at each new ring, and now and then during a
// rebalancing, because a hand-over makes no ring. The caller holds the lock.
func (q *sequencer) measureProgress(now time.Duration) {
	p, epoch := &q.progress, q.machine.Current().Epoch()
	if epoch == p.epoch && (!p.IsActive() || now-p.at < sequencerPause) {
		return
	}
	if replicas, handOvers, err := q.machine.Remaining(now); err == nil {
		p.Observe(now, replicas, handOvers)
		p.epoch, p.at = epoch, now
	}
}

// Rebalancing returns nil unless a rebalancing is in progress and this node runs the sequencer.
func (c *Control) Rebalancing() *ops.Rebalancing {
	q := c.sequencer
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.progress.Report(time.Since(q.start))
}
