package host

import (
	"context"

	"github.com/ringfence/ringfence/actor/host/internal/blame"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// noteSurvival records that no event has ended the process, before it stops in good order.
//
// A shard that no other node takes over is not released, so its next owner finds a death. Without
// this, each restart of a single node would count against the events of its last moments.
func (h *Host) noteSurvival() {
	var waits []func(context.Context)
	h.each(func(s *ownedShard) {
		if !s.lease.Valid() { // the other nodes have stopped too
			return
		}
		if stored := s.withdrawStakes(); stored != nil {
			waits = append(waits, waitFor(stored))
		}
		if stored := s.endProbations(); stored != nil {
			waits = append(waits, waitFor(stored))
		}
	})

	ctx, cancel := context.WithTimeout(context.Background(), recordWait)
	defer cancel()
	for _, wait := range waits {
		wait(ctx)
	}
}

func waitFor[T any](c <-chan T) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-c:
		case <-ctx.Done():
		}
	}
}

// withdrawStakes returns the batch that stores the change, or nil if there was no stake.
func (s *ownedShard) withdrawStakes() (stored <-chan struct{}) {
	s.h.trials.mu.Lock()
	defer s.h.trials.mu.Unlock()

	clear(s.inquiry.runs)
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

// endProbations returns the batch that stores the change, or nil if no event runs on probation.
func (s *ownedShard) endProbations() (stored <-chan tenure.Why) {
	s.mu.Lock()
	var writes []shard.Write
	for id, x := range s.probation.records {
		if x.Token != 0 {
			x.Record, _ = x.End(nowMilli())
			writes = append(writes, crashWrite(id, &x.Record))
		}
	}
	if len(writes) == 0 {
		s.mu.Unlock()
		return nil
	}

	applied := make(chan tenure.Why, 1)
	out, err := s.note(nil, applied, writes...)
	s.applyLocked(out)
	s.do(out)
	if err != nil {
		return nil
	}
	return applied
}
