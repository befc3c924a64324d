package host

import (
	"context"

	"github.com/ringfence/ringfence/actor/host/internal/blame"
)

// withdrawStakes records that the process has survived its calls, before it stops in good order.
//
// A shard that no other node takes over is not released, so its next owner finds a death. Without
// this, the last calls before each restart of a single node would get strikes.
func (h *Host) withdrawStakes(ctx context.Context) {
	var batches []<-chan struct{}
	h.each(func(s *ownedShard) {
		if stored := s.withdrawStakes(); stored != nil {
			batches = append(batches, stored)
		}
	})

	ctx, cancel := context.WithTimeout(ctx, recordWait) // the other nodes may have stopped too
	defer cancel()
	for _, stored := range batches {
		select {
		case <-stored:
		case <-ctx.Done():
		}
	}
}

// withdrawStakes returns the batch that stores the change, or nil if there was no stake.
func (s *ownedShard) withdrawStakes() (stored <-chan struct{}) {
	s.h.trials.mu.Lock()
	defer s.h.trials.mu.Unlock()

	hadStake := false
	for id, file := range s.inquiry.files {
		for _, c := range file {
			if c.Stake > 0 {
				c.Phase, c.Stake = blame.Absent, 0
				s.inquiry.noteChange(id)
				hadStake = true
			}
		}
	}
	if !hadStake {
		return nil
	}
	return s.storeInquiry()
}
