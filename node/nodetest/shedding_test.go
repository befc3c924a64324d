package nodetest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// grinder has one method, whose cost depends on its argument.
type grinder struct{ s *actor.State }

func (g *grinder) Grind(ctx context.Context, cost time.Duration) error {
	<-time.After(cost)
	return g.s.Storage().Put(ctx, "cost", cost)
}

var grinderClass = actor.Define("Grinder",
	func(_ context.Context, s *actor.State) (*grinder, error) { return &grinder{s}, nil })

// grind begins n calls with a gap between them. It counts those that succeed, and those that may
// have run.
func grind(c actor.Ref, n int, gap, timeout time.Duration,
	cost func(i int) time.Duration) (good, unknown int) {
	var served, doubted atomic.Int64
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			err := c.Call(ctx, "Grind", cost(i), nil)
			e, ok := errors.AsType[*actor.Error](err)
			if err == nil {
				served.Add(1)
			} else if !ok || e.Outcome != actor.DidNotRun {
				doubted.Add(1)
			}
		})
		<-time.After(gap)
	}
	wg.Wait()
	return int(served.Load()), int(doubted.Load())
}

func TestObjectShedsOnlyWhileItIsOverloaded(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const cost, capacity = 20 * time.Millisecond, 500 // as in "bench overload", for 10 s
		c := watch(t, grinderClass)
		for _, load := range slowtest.Pick([]float64{3}, []float64{1.2, 3, 10}) {
			ref, n := c.Client().Object("Grinder", fmt.Sprint(load)), int(load*capacity)
			good, unknown := grind(ref, n, time.Duration(float64(cost)/load), time.Second,
				func(int) time.Duration { return cost })
			if want := (capacity + int(time.Second/cost)) * 9 / 10; good < want || unknown >= n/50 {
				t.Errorf("at %v times the capacity, %d of %d calls were served and %d may have "+
					"run; want %d, and under 2 %%", load, good, n, unknown, want)
			}
			grind(ref, 50, 7*cost, time.Second, func(int) time.Duration { return cost })
			good, _ = grind(ref, 100, time.Microsecond, time.Second, func(i int) time.Duration {
				if i < 12 {
					return 3 * cost
				}
				return time.Millisecond
			})
			if good < 100 {
				t.Errorf("after %v times the capacity, %d of 100 calls that fit were served",
					load, good)
			}
		}
	})
}
