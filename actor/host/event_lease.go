package host

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// The rule: a former owner begins nothing new. Whatever has passed the output gate leaves only
// under a valid lease, which is checked last. After a pause, timers fire and commits complete
// before the node learns that it has lost the shard. Without the check, its events would then undo
// what the next owner has done meanwhile.

// Lease implements seam.Script.
func (b *instance) Lease() seam.Lease { return shardLease{b.s} }

// shardLease implements seam.Lease.
type shardLease struct{ s *ownedShard }

func (l shardLease) Valid() bool { return !l.s.over.Load() && l.s.lease.Valid() }

func (l shardLease) Check(ctx context.Context) error {
	s := l.s
	if l.Valid() {
		return nil
	}

	if !s.over.Load() {
		err := s.lease.Check(ctx)
		why, isOver := errors.AsType[*shard.MovedError](err)
		if !isOver {
			return err
		}
		s.lose(why)
	}
	return shard.ErrTokenEnded
}

// leaver is a waiter at the output gate that lets something leave.
type leaver interface {
	// opened must not block. It lets nothing leave unless why is 0.
	opened(why tenure.Why)
}

// openGate wakes w once the lease is known to be valid or over. It does not block.
func (s *ownedShard) openGate(w leaver, why tenure.Why) {
	lease := shardLease{s}
	if why != 0 || lease.Valid() {
		w.opened(why)
		return
	}

	go func() {
		if lease.Check(context.Background()) != nil {
			w.opened(tenure.WhyMoved)
		} else {
			w.opened(0)
		}
	}()
}

// awaitLeaseOutside is openGate for the event r, which waits itself.
func (b *instance) awaitLeaseOutside(ctx context.Context, r *run) error {
	switch err := b.Lease().Check(ctx); {
	case err == nil:
		return nil
	case errors.Is(err, shard.ErrTokenEnded):
		return b.deny(r, nil)
	default:
		e := waited(b.id(), err, actor.Ran, "waiting for the owner's lease")
		e.Remote = true
		return e
	}
}
