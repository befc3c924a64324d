package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// stall has a rank, sockets and an expiry. runs counts its constructors and its runs of Closed.
type stall struct {
	s    *actor.State
	runs *atomic.Int32
}

func stallClass(runs *atomic.Int32) actor.Class {
	return actor.Define("Stall", func(_ context.Context, s *actor.State) (*stall, error) {
		runs.Add(1)
		return &stall{s, runs}, nil
	})
}

func (s *stall) Rank(ctx context.Context, n int) error {
	return s.s.Storage().SetIndex(ctx, "rank", n, strings.Repeat("v", 1000))
}

func (s *stall) Best(ctx context.Context) (string, error) {
	found, err := s.s.Find(ctx, actor.Query{Class: "Stall", Index: "rank", Reverse: true, Limit: 1})
	if err != nil {
		return "", err
	}
	return found[0].Key, nil
}

func (s *stall) Expire(ctx context.Context, at time.Time) error {
	return s.s.Storage().SetExpiry(ctx, at)
}

func (s *stall) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (s *stall) Message(context.Context, *actor.Socket, actor.Message) error       { return nil }

func (s *stall) Closed(context.Context, *actor.Socket, actor.CloseReason) error {
	s.runs.Add(1)
	return nil
}

func TestFindRidesOutChangesOfOwners(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stallClass(new(atomic.Int32)))
		cl := c.Client()
		var want []string
		for i := range 60 {
			want = append(want, fmt.Sprint("s", i))
			if err := cl.Object("Stall", want[i]).Call(t.Context(), "Rank", i, nil); err != nil {
				t.Fatal(err)
			}
		}
		check := func() {
			var got []string
			q := actor.Query{Class: "Stall", Index: "rank", Limit: 25}
			for f, err := range actor.FindAll(t.Context(), cl, q) {
				if err != nil {
					t.Errorf("after %d entries: %v", len(got), err)
					return
				}
				got = append(got, f.Key)
			}
			if !slices.Equal(got, want) {
				t.Errorf("found %q", got)
			}
		}
		if best := mustCall[string](t, cl.Object("Stall", "s0"), "Best", nil); best != "s59" {
			t.Errorf("an object finds %q", best)
		}
		var finds sync.WaitGroup
		finds.Go(func() {
			for range 10 {
				check()
				time.Sleep(10 * time.Millisecond)
			}
		})
		c.Stop(0)
		finds.Wait()
		c.Restart(0)
		c.Kill(c.Owner("Stall", "s0"))
		check()
		_, err := cl.Find(t.Context(), actor.Query{Class: "Stal", Index: "rank"})
		if !errors.Is(err, actor.ErrUnknownClass) {
			t.Errorf("an unknown class: %v", err)
		}
		cut := c.Owner("Stall", "s0")
		c.Cut(cut)
		time.Sleep(time.Second) // the leases end
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		found, err := cl.Find(ctx, actor.Query{Class: "Stall", Index: "rank"})
		if found != nil || !errors.Is(err, actor.ErrDeadline) ||
			!strings.Contains(err.Error(), "shard") {
			t.Errorf("without a majority: %d entries, %v", len(found), err)
		}
		c.Heal(cut)
		check() // the error advises trying again
	})
}

// TestExpiryWithGateways: objects expire just before, during and after a change of their owner.
func TestExpiryWithGateways(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, killed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			runs := new(atomic.Int32)
			c := nodetest.Start(t, 3, stallClass(runs))
			cl, change := c.Client(), time.Now().Add(3*time.Second)
			gateways := []*gateway.Gateway{gateway.New(cl), gateway.New(cl)}
			var codes []*atomic.Uint32
			for i := range 24 {
				id := actor.ID{Class: "Stall", Key: fmt.Sprint(i)}
				at := change.Add(time.Duration(i/2-3) * time.Duration(1+i%2*100) * time.Millisecond)
				if err := cl.Object(id.Class, id.Key).Call(t.Context(), "Expire", at,
					nil); err != nil {
					t.Fatal(err)
				}
				for _, g := range gateways {
					code := new(atomic.Uint32)
					s, err := g.Open(t.Context(), id, subscription.Open{},
						func(a *subscription.Action) {
							code.CompareAndSwap(0, uint32(a.Code))
						})
					if err != nil {
						t.Fatal(err)
					}
					defer s.Closed(1006, "")
					codes = append(codes, code)
				}
			}
			time.Sleep(time.Until(change))
			before := runs.Load()
			if killed {
				c.Kill(0)
			} else {
				c.Stop(0)
			}
			time.Sleep(6 * time.Second)
			for i, code := range codes {
				if got := code.Load(); got != 1000 && (!killed || got != 1012) {
					t.Errorf("killed %v: socket %d is closed with %d", killed, i, got)
				}
			}
			arg := &subscription.Closed{Subscription: 7, Socket: 1, Code: 1001}
			for i := range 24 { // a gateway of 0.1.0 reports a close when the browser has left
				if err := cl.Object("Stall", fmt.Sprint(i)).Call(t.Context(),
					subscription.MethodClosed,
					arg, nil, actor.Idempotent(arg.Key())); err != nil {
					t.Error(err)
				}
			}
			left, err := ops.New(cl, []string{""}, time.Minute).Objects(t.Context(),
				ops.ObjectsRequest{Class: "Stall"})
			if err != nil || len(left.Objects) > 0 || runs.Load() != before {
				t.Errorf("killed %v: %v are left, %v; code has run %d times", killed, left, err,
					runs.Load()-before)
			}
		})
	}
}

// TestClosedRunsBeforeTheExpiry for all sockets of a lost gateway, though the first close takes its
// subscription out of the record, as an expiry does.
func TestClosedRunsBeforeTheExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		runs, id := new(atomic.Int32), actor.ID{Class: "Stall", Key: "a"}
		c := nodetest.Start(t, 3, stallClass(runs))
		if err := c.Client().Object(id.Class, id.Key).Call(t.Context(), "Expire",
			time.Now().Add(time.Hour), nil); err != nil {
			t.Fatal(err)
		}
		c.Settle()
		other := (c.Owner(id.Class, id.Key) + 1) % 3
		g := gateway.New(c.Node(other).Client())
		for range 3 {
			s, err := g.Open(t.Context(), id, subscription.Open{}, func(*subscription.Action) {})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Closed(1006, "")
		}
		before := runs.Load()
		c.Kill(other)
		time.Sleep(5 * time.Second)
		if runs.Load()-before != 3 {
			t.Errorf("Closed has run %d times", runs.Load()-before)
		}
	})
}
