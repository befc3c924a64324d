package classes

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// sleeper has one schedule.
type sleeper struct{ state *actor.State }

// Set schedules Wake for a time in milliseconds since 1970.
func (s *sleeper) Set(ctx context.Context, at int64) error {
	return s.state.Schedule(ctx, "wake", actor.At(time.UnixMilli(at)), "Wake", nil)
}

func (*sleeper) Wake(context.Context) error { return nil }

// Waiting returns how many schedules wait for a time. One that has run is gone.
func (s *sleeper) Waiting(ctx context.Context, at int64) (n int64, _ error) {
	all, err := s.state.Schedules(ctx)
	for _, x := range all {
		if x.Next.UnixMilli() == at {
			n++
		}
	}
	return n, err
}
