package nodetest_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// sleeper has events that outlast the time that a node has to stop.
type sleeper struct {
	s    *actor.State
	rang *atomic.Int32
}

const longSleep = 2 * wiring.DefaultDrainTimeout

func (x *sleeper) Sleep(ctx context.Context) error {
	return x.s.Await(ctx, func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(longSleep):
			return nil
		}
	})
}

func (x *sleeper) Wake(ctx context.Context) error {
	return x.s.Storage().SetAlarm(ctx, time.Now())
}

// Alarm takes long when it runs for the first time.
func (x *sleeper) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	if x.rang.Add(1) > 1 {
		return nil
	}
	return x.Sleep(ctx)
}

func sleepers(rang *atomic.Int32) actor.Class {
	return actor.Define("Sleeper", func(_ context.Context, s *actor.State) (*sleeper, error) {
		return &sleeper{s, rang}, nil
	})
}

// stopWhileOneSleeps stops the owner of an object that sleeps. It returns how long that took, and
// what the caller heard.
func stopWhileOneSleeps(t *testing.T, c *nodetest.Cluster) (took time.Duration, err error) {
	var wg sync.WaitGroup
	wg.Go(func() { err = c.Client().Object("Sleeper", "a").Call(t.Context(), "Sleep", nil, nil) })
	time.Sleep(time.Second) // virtual: it sleeps
	began := time.Now()
	c.Stop(c.Owner("Sleeper", "a"))
	took = time.Since(began)
	wg.Wait()
	return took, err
}

// TestStopHasALimit: a node that stops waits for long events until its time is over. Then their
// callers hear that they may have run, and alarms run again on the next owner.
func TestStopHasALimit(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var rang atomic.Int32
		c := nodetest.Start(t, 3, sleepers(&rang))
		owner := c.Owner("Sleeper", "a")
		key := "b" // of an object with the same owner
		for c.Owner("Sleeper", key) != owner {
			key += "b"
		}
		if err := c.Client().Object("Sleeper", key).Call(t.Context(), "Wake", nil, nil); err != nil {
			t.Fatal(err)
		}
		took, err := stopWhileOneSleeps(t, c)
		limit := wiring.DefaultDrainTimeout
		if took < limit-time.Second || took > limit+3*time.Second {
			t.Errorf("the stop took %v, and its limit is %v", took, limit)
		}
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Outcome != actor.MayHaveRun {
			t.Errorf("the caller hears: %v", err)
		}
		time.Sleep(time.Minute) // virtual: until the alarm is repeated
		if n := rang.Load(); n != 2 {
			t.Errorf("the alarm ran %d times, want the one that was cancelled and another one", n)
		}
	})
}

// TestStopWithoutASuccessor: waiting would help nobody if no node can take the shards.
func TestStopWithoutASuccessor(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, sleepers(new(atomic.Int32)))
		took, err := stopWhileOneSleeps(t, c)
		if took > 3*time.Second {
			t.Errorf("the stop of the only node took %v", took)
		}
		if err == nil {
			t.Error("the event ran to its end")
		}
	})
}

// TestStopCutsNothingOff: events of up to ten seconds follow one another in every shard, so that
// none is ever idle. A node that stops hands its shards over all the same, and no call fails.
func TestStopCutsNothingOff(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		class := actor.Define("Napper", func(context.Context, *actor.State) (napper, error) {
			return napper{}, nil
		})
		c := nodetest.Start(t, 3, class)
		var over atomic.Bool
		var wg sync.WaitGroup
		for i := range 64 {
			wg.Go(func() {
				rnd := rand.New(rand.NewPCG(1, uint64(i)))
				o := c.Client().Object("Napper", strconv.Itoa(i))
				for !over.Load() {
					if err := o.Call(t.Context(), "Nap", rnd.IntN(10_000), nil); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		time.Sleep(10 * time.Second) // virtual
		began := time.Now()
		c.Stop(1)
		if took := time.Since(began); took > wiring.DefaultDrainTimeout {
			t.Errorf("the stop took %v", took)
		}
		over.Store(true)
		wg.Wait()
	})
}

type napper struct{}

func (napper) Nap(ctx context.Context, ms int) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(time.Duration(ms) * time.Millisecond):
		return nil
	}
}
