package nodetest_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// agenda stores items, and may move its alarm with each one.
type agenda struct{ s *actor.Storage }

func newAgenda(_ context.Context, s *actor.State) (*agenda, error) {
	return &agenda{s.Storage()}, nil
}

func (*agenda) Alarm(context.Context, actor.AlarmInfo) error { return nil }

func (a *agenda) Note(ctx context.Context) error { return a.s.Put(ctx, "note", 1) }

// Fill stores about as much as a batch holds. The items reach the limits of keys and of bytes at
// about the same time.
func (a *agenda) Fill(ctx context.Context, f filling) (err error) {
	at, item := time.Now().Add(24*time.Hour), make([]byte, 707)
	for n := 0; n < f.Items && err == nil; n++ {
		if err = a.s.Put(ctx, fmt.Sprintf("%0120d", n), item); err == nil && f.Alarms {
			err = a.s.SetAlarm(ctx, at.Add(time.Duration(n)*time.Second))
		}
	}
	return err
}

type filling struct {
	Items  int
	Alarms bool
}

// TestLogCarriesWhatTheHostAccepts: otherwise no follower ever gets the entry, nor any entry behind
// it, and the shard stands still.
func TestLogCarriesWhatTheHostAccepts(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, actor.Define("Agenda", newAgenda))
		c.Settle()
		ring, neighbour := wiring.Of(c.Node(0)).Ring(), "n"
		for i := 0; ring.ShardOf("Agenda", neighbour) != ring.ShardOf("Agenda", "a"); i++ {
			neighbour = fmt.Sprint("n", i)
		}
		call := func(key, method string, arg any) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return c.Client().Object("Agenda", key).Call(ctx, method, arg, nil)
		}
		// The first of each pair just fits into a batch, and the second overflows.
		for _, f := range []filling{{10_000, false}, {10_001, false}, {9_690, true}, {9_750, true}} {
			if err := call("a", "Fill", f); err != nil {
				t.Errorf("%+v: %v", f, err)
			}
			if err := call(neighbour, "Note", nil); err != nil {
				t.Errorf("another object of the shard: %v", err)
			}
		}
	})
}

// TestToleratesIsNeverTooHigh: once status says that one node may fail, any node may. A cluster of
// one grows to three, and loses a node at that moment.
func TestToleratesIsNeverTooHigh(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for round := 0; round < slowtest.Pick(3, 30) && !t.Failed(); round++ {
		synctest.Test(t, func(t *testing.T) {
			c := nodetest.Start(t, 1)
			c.Add()
			c.Add()
			status := new(ops.Status)
			for began := time.Now(); status.Tolerates < 1; time.Sleep(5 * time.Millisecond) {
				var err error
				status, err = ops.At(c.Client(), c.Node(0).Addr()).Status(t.Context())
				if err != nil || time.Since(began) > time.Minute {
					t.Fatalf("%+v, %v", status, err)
				}
			}
			victim := []int{0, 0, 0, 1, 2}[round%5]
			c.Kill(victim)
			time.Sleep(10 * time.Second)
			n := len(wiring.Of(c.Node((victim+1)%3)).Owned()) +
				len(wiring.Of(c.Node((victim+2)%3)).Owned())
			if n != status.Shards {
				t.Errorf("status said that a node may fail; without node %d, %d of %d shards have "+
					"an owner", victim, n, status.Shards)
			}
		})
	}
}
