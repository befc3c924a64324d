package actortest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// Two slow schedules run, and one of them is no longer stored.
func TestRemovedScheduleThatRunsHoldsUpNoOther(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error { return in(ctx, s, time.Second, "slow") })
		c.Advance(time.Second)
		c.do(func(ctx context.Context, s *actor.State) error {
			return errors.Join(s.Unschedule(ctx, "slow"), in(ctx, s, 2*time.Second, "x"),
				s.Schedule(ctx, "second", actor.At(time.Now().Add(time.Second)), "Note", "slow"))
		})
		c.Advance(2 * time.Second)
		c.want("a", "x")
		c.Advance(time.Hour)
	}, actor.Interleaved())
}
