package stores_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// crowded is a store that refuses calls for load until a time.
type crowded struct {
	actor.Ref
	until    time.Time
	outcome  actor.Outcome
	refusals int
}

func (c *crowded) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	if time.Now().Before(c.until) {
		c.refusals++
		return hosting.NewPending(c)
	}
	return c.Ref.Start(ctx, method, arg, opts...)
}

func (c *crowded) Wait(context.Context, any) error {
	return &actor.Error{Code: actor.CodeOverloaded, Outcome: c.outcome, Overloaded: true}
}

func (r rig) crowd(d time.Duration, outcome actor.Outcome) *crowded {
	return &crowded{Ref: r, until: time.Now().Add(d), outcome: outcome}
}

func TestCallsOutlastAShortOverload(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		ctx, n := t.Context(), 0
		err := errors.Join(
			stores.Change(ctx, r.crowd(15*time.Second, actor.DidNotRun), "Add", addition{}, nil),
			stores.Read(ctx, r.crowd(15*time.Second, actor.DidNotRun), "Count", nil, &n))
		if err != nil || n != 1 {
			t.Errorf("%d writes were applied: %v", n, err)
		}
	})
}

func TestLastingOverloadGetsFewAttempts(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		store, began := r.crowd(time.Hour, actor.DidNotRun), time.Now()
		err := stores.Change(t.Context(), store, "Add", addition{}, nil)
		e, ok := errors.AsType[*actor.Error](err)
		if !ok || !e.Overloaded || e.Outcome != actor.DidNotRun || store.refusals > 12 ||
			time.Since(began) > 30*time.Second {
			t.Errorf("got %v after %d attempts in %v", err, store.refusals, time.Since(began))
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := stores.Read(ctx, store, "Count", nil, nil); !errors.Is(err, actor.ErrOverloaded) {
			t.Errorf("at the caller's deadline: %v", err)
		}
		r.wantCount(0)
	})
}

func TestOverloadAfterACallHasRunIsNotRetried(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		store := r.crowd(time.Second, actor.Ran)
		if err := stores.Change(t.Context(), store, "Add", addition{}, nil); store.refusals != 1 ||
			!errors.Is(err, actor.ErrOverloaded) {
			t.Errorf("got %v after %d attempts", err, store.refusals)
		}
	})
}
