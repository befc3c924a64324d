package nodetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// quietCalls counts short calls, and those that have waited for more than a second.
type quietCalls struct{ all, late atomic.Int64 }

// callQuietObjects starts a short call every 100 ms, whether or not the last one has returned.
func (c *busyCluster) callQuietObjects(calls *quietCalls, key func() string) {
	c.callers.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); !c.stop.Load(); <-tick {
			ref := c.client.Object("Dawdler", "quiet"+key())
			c.callers.Go(func() {
				began := time.Now()
				if err := ref.Call(context.Background(), "Wait", time.Duration(0), nil); err != nil {
					c.t.Errorf("a short call has failed: %v", err)
				}
				calls.all.Add(1)
				if time.Since(began) > time.Second {
					calls.late.Add(1)
				}
			})
		}
	})
}

// callRandomObjects keeps one event of least to most running for each caller.
func (c *busyCluster) callRandomObjects(callers int, seed uint64, least, most time.Duration) {
	for i := range callers {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		c.callers.Go(func() {
			for !c.stop.Load() {
				ref := c.client.Object("Dawdler", fmt.Sprint(random.Uint32()))
				takes := least + time.Duration(random.Int64N(int64(most-least)))
				if err := ref.Call(context.Background(), "Wait", takes, nil); err != nil {
					c.t.Errorf("a call of %v has failed: %v", takes, err)
					return
				}
			}
		})
	}
}

// join adds a node, and returns how long it has taken to get all its shards.
func (c *busyCluster) join() time.Duration {
	c.t.Helper()
	began := time.Now()
	c.Add()
	c.waitFor(5*time.Minute, "the join has not finished", c.unsettled)
	return time.Since(began)
}

func TestJoinAndStopWithLongEvents(t *testing.T) {
	slowtest.Only(t)
	var joins []time.Duration
	var quiet quietCalls
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			c := newBusyCluster(t, 3, 24, 0)
			defer c.end()
			random := rand.New(rand.NewPCG(seed, seed))
			c.callRandomObjects(32, seed, 2*time.Second, 10*time.Second)
			time.Sleep(10 * time.Second) // virtual: the events are now of all ages

			c.callQuietObjects(&quiet, func() string { return fmt.Sprint(random.Uint32()) })
			joins = append(joins, c.join())
			c.Stop(int(seed % 4))
		})
	}

	slices.Sort(joins)
	late, all := quiet.late.Load(), quiet.all.Load()
	t.Logf("the joins took %v; %d of %d quiet calls waited for over a second", joins, late, all)
	if joins[len(joins)/2] > time.Minute || 50*late > all {
		t.Error("want a median of a minute at most, and 2 % of the calls at most")
	}
}

// No shard is ever without a long event, and each of them is for a new object.
func TestJoinPausesOnlySlowCallsWithLongEvents(t *testing.T) {
	slowtest.Only(t)
	runBusyCluster(t, 0, func(t *testing.T, c *busyCluster) {
		var quiet quietCalls
		c.callRandomObjects(20*busyShards, 1, 8*time.Second, 12*time.Second)
		c.callQuietObjects(&quiet, func() string { return fmt.Sprint(quiet.all.Load() % 50) })
		took := c.join()
		if late := quiet.late.Load(); took > time.Minute || late > 0 {
			t.Errorf("the join has taken %v, and %d quiet calls have waited", took, late)
		}
	})
}
