package kv

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// NewClass returns the class of namespaces. It is Atomic, because a write that failed halfway would
// leave a head without its parts. It must not be Interleaved: Sweep would take the parts of a value
// that is being written for orphans.
func NewClass(clock stores.ClockCheck) actor.Class {
	create := func(ctx context.Context, s *actor.State) (*namespace, error) {
		return newNamespace(ctx, s, clock)
	}
	return actor.Define(binding.ClassKV, create, actor.Internal(), actor.Atomic())
}

type namespace struct {
	state   *actor.State
	storage *actor.Storage
	ledger  *stores.Ledger
	clock   stores.ClockCheck
	sweepAt int64 // when Sweep is due, in Unix seconds; 0 if it is not scheduled
}

func newNamespace(ctx context.Context, s *actor.State, c stores.ClockCheck) (*namespace, error) {
	n := &namespace{state: s, storage: s.Storage(), ledger: stores.NewLedger(s.Storage()), clock: c}
	schedules, err := s.Schedules(ctx)
	for _, schedule := range schedules {
		if schedule.Name == sweepName {
			n.sweepAt = schedule.Next.Unix()
		}
	}
	return n, err
}
