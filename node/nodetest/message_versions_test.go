package nodetest_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// teller sends messages, and counts those that it gets.
type teller struct{ s *actor.State }

func (o *teller) Tell(ctx context.Context, method string) error {
	return o.s.Send(ctx, actor.ID{Class: "Teller", Key: "to-" + o.s.ID().Key}, method, nil)
}

func (o *teller) Hear(ctx context.Context) error {
	n, err := o.Heard(ctx)
	if err != nil {
		return err
	}
	return o.s.Storage().Put(ctx, "n", n+1)
}

func (o *teller) Heard(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, o.s.Storage(), "n")
	return n, err
}

// newerTeller is the next release of teller.
type newerTeller struct{ teller }

func (o *newerTeller) Listen(ctx context.Context) error { return o.Hear(ctx) }

var tellers = actor.Define("Teller", func(_ context.Context, s *actor.State) (*teller, error) {
	return &teller{s}, nil
})

const tellerCount = 24

func tellAll(t *testing.T, c *nodetest.Cluster, method string) {
	t.Helper()
	for i := range tellerCount {
		ref := c.Client().Object("Teller", fmt.Sprint(i))
		// With a key, the client repeats a call that it has sent to a dead node.
		if err := ref.Call(t.Context(), "Tell", method, nil,
			actor.Idempotent(rand.Text())); err != nil {
			t.Fatal(err)
		}
	}
}

func wantHeard(t *testing.T, c *nodetest.Cluster, want int) {
	t.Helper()
	time.Sleep(15 * time.Second) // virtual time, with room for retries
	for i := range tellerCount {
		ref := c.Client().Object("Teller", fmt.Sprint("to-", i))
		if n, err := actor.Call[int](t.Context(), ref, "Heard", nil); n != want || err != nil {
			t.Fatalf("%v has heard %d messages (%v), want %d", ref.ID(), n, err, want)
		}
	}
}

// TestSendWhileAMemberIsDead: nodes that start later never hear the dead member, and must not take
// it for one of 0.1.0.
func TestSendWhileAMemberIsDead(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, tellers)
		tellAll(t, c, "Hear")
		wantHeard(t, c, 1)
		for i := range 3 {
			c.Kill(i)
		}
		c.Restart(0, 1)
		tellAll(t, c, "Hear")
		c.Add()
		wantHeard(t, c, 2)
		tellAll(t, c, "Hear")
		wantHeard(t, c, 3)
	})
}

// TestMessageFindsANodeWithItsMethod: as a call does, in the middle of an update.
func TestMessageFindsANodeWithItsMethod(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, tellers)
		tellAll(t, c, "Listen")
		tellAll(t, c, "Hear")       // waits behind the first
		time.Sleep(time.Second / 2) // virtual time
		c.Update(0, actor.Define("Teller",
			func(_ context.Context, s *actor.State) (*newerTeller, error) {
				return &newerTeller{teller{s}}, nil
			}))
		wantHeard(t, c, 2)
	})
}
