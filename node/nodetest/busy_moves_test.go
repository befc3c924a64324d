package nodetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type dawdler struct{ s *actor.State }

// Wait stands for a request to another system.
func (d *dawdler) Wait(ctx context.Context, takes time.Duration) error {
	return d.s.Await(ctx, func(ctx context.Context) error {
		select {
		case <-time.After(takes):
		case <-ctx.Done():
		}
		return ctx.Err()
	})
}

const busyShards = 6

// busyCluster has calls that keep its shards busy while a node joins.
type busyCluster struct {
	*Cluster
	callers sync.WaitGroup
	stop    atomic.Bool

	isPatient atomic.Bool // ends callImpatiently
}

func newBusyCluster(t *testing.T, nodes, shards int, pause time.Duration) *busyCluster {
	class := actor.Define("Dawdler",
		func(_ context.Context, s *actor.State) (*dawdler, error) { return &dawdler{s}, nil })
	c := &busyCluster{Cluster: &Cluster{t: t, classes: []actor.Class{class}}}
	c.prepare = func(m *member) []actor.Class { m.cfg.MovePause = pause; return nil }
	c.form(nodes, shards)
	c.Settle()
	return c
}

// end waits for the callers to finish.
func (c *busyCluster) end() {
	c.stop.Store(true)
	c.callers.Wait()
}

// runBusyCluster runs a test on two nodes.
func runBusyCluster(t *testing.T, pause time.Duration, test func(*testing.T, *busyCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t, 2, busyShards, pause)
		defer c.end()
		test(t, c)
	})
}

// keepBusy runs overlapping events of least to most in each shard. No call may fail, or be delayed
// by much more than pause.
func (c *busyCluster) keepBusy(callers int, least, most, pause time.Duration) {
	for i := range callers * busyShards {
		c.callers.Go(func() {
			for ref := c.client.Object("Dawdler", fmt.Sprint(i)); !c.stop.Load(); {
				began, takes := time.Now(), least+rand.N(most-least)
				err := ref.Call(context.Background(), "Wait", takes, nil)
				if delay := time.Since(began) - takes; err != nil || delay > pause+time.Second/2 {
					c.t.Errorf("a call was delayed by %v: %v", delay, err)
					return
				}
			}
		})
	}
}

// awaitRebalancing returns the first progress that satisfies ok.
func (c *busyCluster) awaitRebalancing(ok func(*ops.Rebalancing) bool) *ops.Rebalancing {
	c.t.Helper()
	for began, tick := time.Now(), time.Tick(time.Second/2); ; <-tick {
		s, err := ops.At(c.client, c.members[2].listen()).Status(context.Background())
		if err == nil && ok(s.Rebalancing) {
			return s.Rebalancing
		}
		if time.Since(began) > time.Minute {
			c.t.Fatalf("the status is still %+v, %v", s, err)
		}
	}
}

// awaitStall returns the finding of a stalled move, or waits until there is none.
func (c *busyCluster) awaitStall(want bool) (found ops.Finding) {
	c.t.Helper()
	for began, tick := time.Now(), time.Tick(2*time.Second); ; <-tick {
		h, err := ops.At(c.client, c.members[2].listen()).Health(context.Background())
		if err != nil || time.Since(began) > 70*time.Second {
			c.t.Fatalf("the health is still %+v, %v", h, err)
		}
		found = ops.Finding{}
		for _, f := range h.Findings {
			if f.Cause == "stalled-move" {
				found = f
			}
		}
		if want == (found.Cause != "") {
			return found
		}
	}
}

func TestShardsMoveUnderEventsShorterThanThePause(t *testing.T) {
	slowtest.Only(t)
	for longest, pause := range map[time.Duration]time.Duration{
		1500 * time.Millisecond: 0, 3900 * time.Millisecond: 0, 12 * time.Second: 13 * time.Second,
	} {
		runBusyCluster(t, pause, func(t *testing.T, c *busyCluster) {
			c.keepBusy(12, longest/3, longest, longest)
			n := c.Node(c.Add())
			r := c.awaitRebalancing(func(r *ops.Rebalancing) bool {
				return r != nil && r.SecondsLeft > 0
			})
			c.awaitRebalancing(func(r *ops.Rebalancing) bool { return r == nil })
			if got := len(wiring.Of(n).Owned()); got == 0 || r.HandOvers.Total < got ||
				r.Replicas.Total < busyShards {
				t.Errorf("events of %v: the new node serves %d shards after %+v", longest, got, r)
			}
		})
	}
}

// callImpatiently makes short calls that have no time to wait for a partial pause, although they
// look like the long ones.
func (c *busyCluster) callImpatiently() {
	c.callers.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); !c.stop.Load() && !c.isPatient.Load(); <-tick {
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			ref := c.client.Object("Dawdler", fmt.Sprint("new", rand.Int()))
			if err := ref.Call(ctx, "Wait", time.Duration(0), nil); err != nil && !c.isPatient.Load() {
				c.t.Errorf("an impatient call has failed: %v", err)
			}
			cancel()
		}
	})
}

func TestDoctorNamesTheObjectThatStallsAMove(t *testing.T) {
	slowtest.Only(t)
	for name, remedy := range map[string]func(c *busyCluster, node int){
		"end the events": func(c *busyCluster, _ int) { c.stop.Store(true) },
		"allow time":     func(*busyCluster, int) {},
		"restart":        func(c *busyCluster, i int) { c.Stop(i); c.Restart(i) },
		"leave":          func(c *busyCluster, i int) { c.Leave(i) },
	} {
		t.Run(name, func(t *testing.T) {
			runBusyCluster(t, 0, func(t *testing.T, c *busyCluster) {
				c.keepBusy(24, 6*time.Second, 9*time.Second, wiring.DefaultDrainTimeout/2)
				c.callImpatiently()
				c.Add()
				began := time.Now()
				f := c.awaitStall(true)
				key := strings.TrimPrefix(f.Objects[0], "Dawdler/")
				if time.Since(began) < 55*time.Second ||
					!strings.Contains(f.Problem, "Dawdler/"+key+" (Wait, shard ") {
					t.Errorf("after %v: %+v", time.Since(began), f)
				}
				owner := c.Owner("Dawdler", key)
				c.isPatient.Store(true)
				remedy(c, owner)
				c.waitFor(45*time.Second, "the remedy has not helped", func() string {
					if c.Owner("Dawdler", key) == owner {
						return "the shard has not moved"
					}
					return ""
				})
				c.stop.Store(true)
				c.awaitStall(false)
			})
		})
	}
}
