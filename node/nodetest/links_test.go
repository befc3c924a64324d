package nodetest

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type freight struct{ s *actor.State }

func (f *freight) Store(ctx context.Context, size int) error {
	value := make([]byte, size)
	rand.Read(value)
	return f.s.Storage().Put(ctx, "value", value)
}

// Sixteen callers offer two seconds of the links' time at once. A small write in the same shard
// waits for about two large ones, and elsewhere for none.
func TestLargeWritesLeaveRoomOnTheLinks(t *testing.T) {
	slowtest.Only(t)
	const rate, size, ms = 2 << 20, 256 << 10, time.Millisecond
	for name, followers := range map[string]int{"all live": 2, "one follower is dead": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var activations, stored atomic.Int64
				c := Start(t, 3, actor.Define("Freight",
					func(_ context.Context, s *actor.State) (*freight, error) {
						activations.Add(1)
						return &freight{s}, nil
					}))
				c.Settle()
				store := func(key string, size int) {
					err := c.Client().Object("Freight", key).Call(t.Context(), "Store", size, nil)
					if err != nil {
						t.Errorf("%s: %v", key, err)
					}
				}
				owner, limits := c.Owner("Freight", "large"), map[time.Duration]string{}
				for i := 0; len(limits) < 2; i++ {
					key := fmt.Sprint(i)
					if c.shard("Freight", key) == c.shard("Freight", "large") {
						limits[350*ms] = key
					} else if c.Owner("Freight", key) == owner {
						limits[100*ms] = key
					}
				}
				c.LimitLinks(owner, rate)
				if followers == 1 {
					c.Kill((owner + 1) % 3)
				}
				var wg sync.WaitGroup
				began := time.Now()
				for range 16 {
					wg.Go(func() {
						for time.Since(began) < 2*time.Second && !t.Failed() {
							store("large", size)
							stored.Add(size)
						}
					})
				}
				for limit, key := range limits {
					wg.Go(func() {
						for ; time.Since(began) < 3*time.Second; time.Sleep(50 * ms) {
							sent := time.Now()
							store(key, 1)
							if time.Since(sent) > limit {
								t.Errorf("a small write took %v, want %v", time.Since(sent), limit)
							}
						}
					})
				}
				wg.Wait()
				used := float64(stored.Load()) / time.Since(began).Seconds() / rate
				if used < 0.85 || activations.Load() != 3 {
					t.Errorf("used %.2f of the rate; %d activations of 3 objects", used,
						activations.Load())
				}
			})
		})
	}
}
