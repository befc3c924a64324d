package host

import (
	"fmt"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/host/stored"
)

// failedCounted is how many failed alarms of one class are counted in the whole cluster.
const failedCounted = 1_000_000

// failedAlarms caches the count of a shard's failed alarms, which every scrape of every node asks
// for.
type failedAlarms struct {
	changes atomic.Uint64 // applied writes to their index
	last    atomic.Pointer[failedCount]
}

type failedCount struct {
	changes uint64 // before the count began
	classes []stored.FailedAlarms
}

// FailedAlarms returns the failed alarms of this node's shards, with one entry for each shard and
// class. After an error it still returns those of the other shards.
func (h *Host) FailedAlarms() (all []stored.FailedAlarms, failure error) {
	h.each(func(s *ownedShard) {
		classes, err := s.countFailedAlarms()
		if err != nil && !leaseEnded(err) {
			failure = fmt.Errorf("shard %d: %w", s.lease.Shard(), err)
		}
		all = append(all, classes...)
	})
	return all, failure
}

func (s *ownedShard) countFailedAlarms() ([]stored.FailedAlarms, error) {
	cache := &s.work.failedAlarms
	changes := cache.changes.Load()
	if last := cache.last.Load(); last != nil && last.changes == changes {
		return last.classes, nil
	}

	limit := failedCounted
	if shards := s.h.opts.Shards; shards != nil {
		limit /= shards()
	}
	classes, err := stored.CountFailedAlarms(s.lease, limit)
	if err != nil {
		return nil, err
	}
	cache.last.Store(&failedCount{changes, classes})
	return classes, nil
}
