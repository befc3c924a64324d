//go:build linux && slow

package nemesis

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
)

// relay is a class whose method starts a call to another object every two milliseconds.
type relay struct{ s *actor.State }

func relayClass() actor.Class {
	return actor.Define("Relay", func(_ context.Context, s *actor.State) (*relay, error) {
		return &relay{s}, nil
	})
}

const relayTargets = 20

// Run increments counters for a second, whether or not the earlier calls have returned, and says
// how many calls succeeded.
func (r *relay) Run(ctx context.Context, prefix string) (int64, error) {
	var sum atomic.Int64
	var calls sync.WaitGroup
	var refs []stock.CounterRef // each is used again while its earlier calls wait
	for i := range relayTargets {
		refs = append(refs, stock.NewCounterRef(r.s, fmt.Sprintf("%s-%d", prefix, i)))
	}
	turn := time.NewTicker(2 * time.Millisecond)
	defer turn.Stop()
	for i := range 500 {
		calls.Go(func() {
			if _, err := refs[i%relayTargets].Increment(ctx, 1); err == nil {
				sum.Add(1)
			}
		})
		<-turn.C
	}
	calls.Wait()
	return sum.Load(), nil
}

// TestRelay kills nodes in turn and starts them again while their objects call objects: those of
// their own node too, whose shards have no owner for a moment. All nodes go on answering, and no
// increment is lost.
func TestRelay(t *testing.T) {
	needsNemesis(t)
	c := newCluster(t, 64)
	c.binary, c.env = os.Args[0], []string{nodeEnv + "=1"}
	c.form(t, 3)
	u := startUser(t, c)
	var sum atomic.Int64
	var relays sync.WaitGroup
	stop := make(chan struct{})
	for i := range 9 {
		relays.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				n, err := actor.Call[int64](ctx, u.cl.Object("Relay", fmt.Sprint(i)), "Run",
					"relayed")
				cancel()
				if err == nil {
					sum.Add(n)
				}
			}
		})
	}
	for range rounds(2, 10) {
		for _, victim := range c.nodes {
			keys, from := u.ownedBy(victim), now()
			victim.kill(t)
			u.more(2 * counters)
			u.fault("kill", from, keys)
			victim.start(t)
			victim.waitServing(t)
			c.waitWhole(t, 40*time.Second)
			u.more(2 * counters)
		}
	}
	close(stop)
	relays.Wait()
	u.wantRelayed(sum.Load())
	u.finish().wantOutages(t, silentLimit)
}

// wantRelayed wants the relays' counters to have counted every increment that succeeded.
func (u *user) wantRelayed(acked int64) {
	u.t.Helper()
	var counted int64
	for i := range relayTargets {
		n, err := stock.NewCounterRef(u.cl, fmt.Sprintf("relayed-%d", i)).Get(u.t.Context())
		if err != nil {
			u.t.Errorf("reading a relay's counter: %v", err)
		}
		counted += n
	}
	if acked == 0 || counted < acked {
		u.violation("relays made %d increments, and %d were counted", acked, counted)
	}
	remark(u.t, "objects made %d increments of objects; %d were counted", acked, counted)
}
