package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
)

// Two slow schedules run, and one of them is no longer stored.
func TestRemovedScheduleThatRunsHoldsUpNoOther(t *testing.T) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			return in(ctx, s, time.Second, "slow")
		})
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

// workRules are orders of events in which the host's loop must keep a rule. Each returns how the
// rule was broken, so that mutants can be tried on it.
var workRules = map[string]func(*testing.T) error{
	"numbers":  numberedAtSubmit,
	"once":     onceWhereverTheObjectsMove,
	"receipts": receiptsPassTheGate,
	"expiry":   expiredBeforeTheScheduler,
}

func TestRulesOfWork(t *testing.T) {
	for name, rule := range workRules {
		if err := rule(t); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func (c clerkTest) differs(key string, want ...string) error {
	if got := c.notes(key); !slices.Equal(got, want) {
		return fmt.Errorf("the notes of %s are %q, want %q", key, got, want)
	}
	return nil
}

// Pass sends a note to b, and then keeps the turn for a time.
func (c *clerk) Pass(ctx context.Context, keep time.Duration) error {
	err := c.s.Send(ctx, clerkB, "Note", c.s.ID().Key)
	time.Sleep(keep)
	return err
}

// One sender sends first, and submits after the message of another has run.
func numberedAtSubmit(t *testing.T) (err error) {
	withClerk(t, func(c clerkTest) {
		c.Start(c.t.Context(), "Pass", 2*time.Second)
		c.Advance(time.Second)
		c.Object.Object("Clerk", "c").Start(c.t.Context(), "Pass", time.Duration(0))
		c.Advance(time.Minute)
		err = c.differs("b", "c", "a")
	})
	return err
}

func onceWhereverTheObjectsMove(t *testing.T) (err error) {
	for at := 1; at <= 12 && err == nil; at++ {
		for _, key := range []string{"a", "b"} {
			withClerk(t, func(c clerkTest) {
				c.do(func(ctx context.Context, s *actor.State) error {
					defer c.MoveAt(at)
					if key == "a" {
						return in(ctx, s, time.Second, "x", "y")
					}
					return errors.Join(s.Send(ctx, clerkB, "Note", "x"),
						s.Send(ctx, clerkB, "Note", "y"))
				})
				c.Advance(time.Minute)
				c.MoveAt(0)
				if wrong := c.differs(key, "x", "y"); wrong != nil {
					err = errors.Join(err, fmt.Errorf("after a move at access %d: %w", at, wrong))
				}
			})
		}
	}
	return err
}

// A repeated delivery finds a receipt that is not durable yet.
func receiptsPassTheGate(t *testing.T) (err error) {
	withClerk(t, func(c clerkTest) {
		e := post.Envelope{From: clerkB, Seq: post.Seq{Token: 1, Count: 1},
			Message: post.Message{To: actor.ID{Class: "Clerk", Key: "a"}, Method: "Notes"}}
		c.Hold()
		defer c.Release()
		c.Start(c.t.Context(), post.MethodPrefix+"Notes", e.Encode())
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		got := c.Call(ctx, post.MethodPrefix+"Notes", e.Encode(), nil)
		if ctx.Err() == nil {
			err = fmt.Errorf("a repetition got the answer %v before the receipt was stored", got)
		}
	})
	return err
}

// A call waits in the mailbox when the object expires, so it comes before the scheduler.
func expiredBeforeTheScheduler(t *testing.T) (err error) {
	withClerk(t, func(c clerkTest) {
		c.do(func(ctx context.Context, s *actor.State) error {
			return errors.Join(s.Storage().SetExpiry(ctx, time.Now().Add(time.Second)),
				s.Storage().Put(ctx, "notes", []string{"old"}))
		})
		var first, again int
		err = c.Call(c.t.Context(), "Note", "x", &first, actor.Idempotent("x"))
		c.Start(c.t.Context(), "Pass", 2*time.Second)
		err = errors.Join(err, c.Call(c.t.Context(), "Note", "x", &again, actor.Idempotent("y")))
		if first != 2 || again != 1 {
			err = fmt.Errorf("the call has counted %d notes, and %d after the expiry", first, again)
		}

		// The reply expires with the data, but the key stays.
		repeated := c.Call(c.t.Context(), "Note", "x", nil, actor.Idempotent("x"))
		if !errors.Is(repeated, actor.ErrNotStored) {
			err = errors.Join(err, fmt.Errorf("a repetition after the expiry got %v", repeated))
		}
		c.Advance(time.Second)
	})
	return err
}
