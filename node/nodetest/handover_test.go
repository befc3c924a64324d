package nodetest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// hop calls other objects and is called by them.
type hop struct{ s *actor.State }

func hops() actor.Class {
	return actor.Define("Hop", func(_ context.Context, s *actor.State) (*hop, error) {
		return &hop{s}, nil
	})
}

func (h *hop) Ping(context.Context) (int, error) { return 1, nil }

// Via pauses for a moment and then calls another object.
func (h *hop) Via(ctx context.Context, key string) (int, error) {
	if _, err := h.Long(ctx, 30*time.Millisecond); err != nil {
		return 0, err
	}
	return actor.Call[int](ctx, h.s.Object("Hop", key), "Ping", nil)
}

// Long takes the given time, like a call of an external service.
func (h *hop) Long(ctx context.Context, d time.Duration) (int, error) {
	return 1, h.s.Await(ctx, func(context.Context) error { time.Sleep(d); return nil })
}

// hopsApart returns keys of Hop that are all in different shards.
func hopsApart(c *nodetest.Cluster, n int) (keys []string) {
	r, taken := wiring.Of(c.Node(0)).Ring(), map[ring.ShardID]bool{}
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint("apart", i); !taken[r.ShardOf("Hop", key)] {
			taken[r.ShardOf("Hop", key)] = true
			keys = append(keys, key)
		}
	}
	return keys
}

// An event calls an object of its own shard while the shard is handed over. It must get its answer,
// or each would wait for the other.
func TestHandOverLetsObjectsOfAShardCallEachOther(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, hops())
		r := wiring.Of(c.Node(0)).Ring()
		other := 0
		for r.ShardOf("Hop", fmt.Sprint(other)) != r.ShardOf("Hop", "a") {
			other++
		}
		for range 5 {
			var wg sync.WaitGroup
			wg.Go(func() {
				began := time.Now()
				if _, err := actor.Call[int](t.Context(), c.Client().Object("Hop", "a"), "Via",
					fmt.Sprint(other)); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("the call took %v", took)
				}
			})
			time.Sleep(10 * time.Millisecond) // virtual: the event runs
			began := time.Now()
			c.Move("Hop", "a")
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("the hand-over took %v", took)
			}
			wg.Wait()
		}
	})
}

// callers call objects until stop, and count the calls.
type callers struct {
	wg                  sync.WaitGroup
	stop                chan struct{}
	calls, failed, slow atomic.Int64
}

// call repeats a call. A call is slow if it takes longer than limit beyond its own time.
func (x *callers) call(
	t *testing.T, ref actor.Ref, limit time.Duration,
	next func() (method string, arg any, takes time.Duration),
) {
	x.wg.Go(func() {
		for {
			select {
			case <-x.stop:
				return
			default:
			}
			method, arg, takes := next()
			began := time.Now()
			if _, err := actor.Call[int](context.Background(), ref, method, arg); err != nil &&
				x.failed.Add(1) < 10 {
				t.Errorf("%s of %s after %v: %v", method, ref.ID(), time.Since(began), err)
			}
			if took := time.Since(began); took > takes+limit && x.slow.Add(1) < 10 {
				t.Errorf("%s of %s took %v", method, ref.ID(), took)
			}
			x.calls.Add(1)
			time.Sleep(rand.N(time.Second)) // virtual: pause between calls
		}
	})
}

// A deployment interrupts nothing: three rolling restarts, while 64 callers call objects that call
// others, and events run for up to 10 s.
func TestRollingRestartsInterruptNothing(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, hops())
		short, long := &callers{stop: make(chan struct{})}, &callers{stop: make(chan struct{})}
		for i := range 64 {
			short.call(
				t,
				c.Client().Object("Hop", fmt.Sprint("caller", i)),
				time.Second,
				func() (string, any, time.Duration) {
					return "Via", fmt.Sprint("callee", rand.N(1000)), 30 * time.Millisecond
				},
			)
		}
		for _, key := range hopsApart(c, 6) {
			long.call(t, c.Client().Object("Hop", key), time.Second,
				func() (string, any, time.Duration) {
					takes := rand.N(10 * time.Second)
					return "Long", takes, takes
				})
		}
		var stops []time.Duration
		for range 3 {
			for i := range c.Len() {
				began := time.Now()
				c.Stop(i)
				stops = append(stops, time.Since(began))
				c.Restart(i)
				// virtual: some shards are on their way back when the next node stops
				time.Sleep(5 * time.Second)
			}
		}
		// A stop usually waits for one long event. But the next may begin before the shard pauses,
		// until half of the time for the drain is over.
		slices.Sort(stops)
		if stops[len(stops)/2] > 12*time.Second ||
			slices.Max(stops) > wiring.DefaultDrainTimeout/2+12*time.Second {
			t.Errorf("the stops took %v", stops)
		}
		close(short.stop)
		close(long.stop)
		short.wg.Wait()
		long.wg.Wait()
		t.Logf("%d short calls, %d long ones", short.calls.Load(), long.calls.Load())
		if short.calls.Load() < 1000 || long.calls.Load() < 20 {
			t.Error("too few calls: this test holds nothing")
		}
	})
}

// Shards go back to a restarted node. They wait for long events and cancel none.
func TestShardsGoBackWhenLongEventsHaveEnded(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, hops())
		c.Stop(0)
		c.Restart(0)
		time.Sleep(25 * time.Second) // virtual: the shards go back after 30 s
		const long = 25 * time.Second
		var wg sync.WaitGroup
		for _, key := range hopsApart(c, 16) {
			wg.Go(func() {
				if _, err := actor.Call[int](t.Context(), c.Client().Object("Hop", key), "Long",
					long); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(long - time.Second)
		if n := len(wiring.Of(c.Node(0)).Owned()); n != 0 {
			t.Errorf("node 0 has %d shards although events run everywhere", n)
		}
		wg.Wait()
		first := wiring.Of(c.Node(0))
		for began := time.Now(); len(first.Owned()) == 0; time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > 2*time.Second {
				t.Fatal("no shard has gone back")
			}
		}
	})
}
