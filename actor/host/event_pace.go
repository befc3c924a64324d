package host

import (
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// largeBatchWait is the longest wait of a large batch for its turn.
const largeBatchWait = 5 * time.Second

func measureBatch(writes []shard.Write) (bytes int) {
	for i := range writes {
		bytes += shard.WriteSize(&writes[i])
	}
	return bytes
}

// paceBatch holds a large batch of r back while the links to other nodes are full, so that the
// small batches of its shard go first. It never fails the event: after half of the time that is
// left, the batch goes without a turn. Call it without a lock. done may be nil.
func (r *run) paceBatch(bytes int, done <-chan struct{}) {
	if bytes < shard.LargeBatchBytes {
		return
	}
	pacer, ok := r.s.lease.(shard.Pacer)
	if !ok {
		return
	}
	turn, cancel := pacer.RequestTurn(bytes)
	if turn == nil {
		return
	}
	defer cancel()
	r.waits()
	limit := time.NewTimer(min(r.remaining()/2, largeBatchWait))
	defer limit.Stop()
	select {
	case <-turn:
	case <-done:
	case <-limit.C:
	}
}
