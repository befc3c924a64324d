package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// settler has an alarm that takes long, and crashes nothing. Its key says where it waits.
type settler struct {
	s     *actor.State
	began chan struct{}
}

var settlersCanceled atomic.Int32

func settlers(began chan struct{}) actor.Class {
	return actor.Define("Settler", func(_ context.Context, s *actor.State) (*settler, error) {
		return &settler{s, began}, nil
	}, actor.Interleaved())
}

func (p *settler) Start(ctx context.Context) error {
	return p.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

func (p *settler) Look(context.Context) error { return nil }

func (p *settler) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	wait := func(ctx context.Context) error {
		p.began <- struct{}{}
		select {
		case <-ctx.Done():
			settlersCanceled.Add(1)
		case <-time.After(10 * time.Second):
		}
		return nil
	}
	switch where, _, _ := strings.Cut(p.s.ID().Key, "/"); where {
	case "outside":
		return p.s.Await(ctx, wait)
	case "back":
		if err := p.s.Await(ctx, func(context.Context) error { return nil }); err != nil {
			return err
		}
	}
	return wait(ctx)
}

// withSettler starts the alarm. next waits until it runs, and returns its owner.
func withSettler(t *testing.T, key string,
	test func(t *testing.T, c *nodetest.Cluster, next func() int, quarantined func() bool)) {
	synctest.Test(t, func(t *testing.T) {
		began := make(chan struct{}, 16)
		c := nodetest.Start(t, 3, settlers(began))
		o := c.Client().Object("Settler", key)
		if err := o.Call(t.Context(), "Start", nil, nil); err != nil {
			t.Fatal(err)
		}
		next := func() int {
			t.Helper()
			select {
			case <-began:
			case <-time.After(10 * time.Second):
				t.Fatal("the alarm does not run")
			}
			return c.Owner("Settler", key)
		}
		test(t, c, next, func() bool {
			return errors.Is(o.Call(t.Context(), "Look", nil, nil), actor.ErrQuarantined)
		})
	})
}

func TestOwnerThatWasCutOffHasNotDied(t *testing.T) {
	slowtest.Only(t)
	for _, key := range []string{"inside", "outside"} {
		withSettler(t, key,
			func(t *testing.T, c *nodetest.Cluster, next func() int, quarantined func() bool) {
				for range 5 {
					owner := next()
					c.Cut(owner)
					time.Sleep(3 * time.Second)
					c.Heal(owner)
					time.Sleep(time.Second)
				}
				next()
				if quarantined() {
					t.Errorf("%s: quarantined, though no process has ended", key)
				}
			})
	}
}

// TestDeathsOutsideCountFromTheThird: the first death of all leaves no record.
func TestDeathsOutsideCountFromTheThird(t *testing.T) {
	slowtest.Only(t)
	for key, deaths := range map[string]int{"inside": 2, "back": 2, "outside": 4} {
		withSettler(t, key,
			func(t *testing.T, c *nodetest.Cluster, next func() int, quarantined func() bool) {
				for i := range deaths {
					owner := next()
					if key == "outside" && quarantined() {
						t.Fatalf("%s: quarantined after %d deaths", key, i)
					}
					time.Sleep(100 * time.Millisecond) // until the log has the end of Look
					c.Kill(owner)
					time.Sleep(2 * time.Second)
					c.Restart(owner) // another process, which must not count as the old one
					time.Sleep(3 * time.Second)
				}
				if !quarantined() {
					t.Errorf("%s: not quarantined after %d deaths", key, deaths)
				}
			})
	}
}

func TestDeathsOfAllNodesDoNotCountAgainstAnAlarm(t *testing.T) {
	slowtest.Only(t)
	withSettler(t, "inside",
		func(t *testing.T, c *nodetest.Cluster, next func() int, _ func() bool) {
			for range 4 {
				next()                      // fails while the object is quarantined
				time.Sleep(2 * time.Second) // until the ring has the new processes
				for i := range c.Len() {
					c.Kill(i)
				}
				c.Restart(0, 1, 2)
			}
			next()
		})
}

// The first node that restarts finds in the end that all processes of its first ring are gone.
func TestDeathsOneByOneAreNoOutage(t *testing.T) {
	slowtest.Only(t)
	withSettler(t, "inside",
		func(t *testing.T, c *nodetest.Cluster, next func() int, quarantined func() bool) {
			first := next()
			c.Kill(first)
			second := next()
			c.Restart(first)

			third := 0 + 1 + 2 - first - second
			for _, i := range []int{third, second} {
				c.Kill(i)
				c.Restart(i)
			}
			if !quarantined() {
				t.Errorf("not quarantined on node %d", c.Owner("Settler", "inside"))
			}
		})
}

// TestSlowAlarmsKeepNoCallWaiting: the alarms of a dead owner, and the calls that its callers
// repeat, are all on probation.
func TestSlowAlarmsKeepNoCallWaiting(t *testing.T) {
	slowtest.Only(t)
	for _, where := range []string{"outside", "inside"} {
		synctest.Test(t, func(t *testing.T) {
			const alarms = 300
			began := make(chan struct{}, 2*alarms)
			c := nodetest.Start(t, 3, settlers(began))
			for i := range alarms {
				o := c.Client().Object("Settler", fmt.Sprint(where, "/", i))
				if err := o.Call(t.Context(), "Start", nil, nil); err != nil {
					t.Fatal(err)
				}
			}
			for range alarms {
				<-began
			}
			dead, orphans := c.Owner("Settler", "x"), 0
			for i := range alarms {
				if c.Owner("Settler", fmt.Sprint(where, "/", i)) == dead {
					orphans++
				}
			}
			c.Kill(dead)
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			err := c.Client().Object("Settler", "x").Call(ctx, "Look", nil, nil,
				actor.Idempotent("k"))
			if err != nil {
				t.Errorf("%s: %v", where, err)
			}
			<-ctx.Done()
			if where == "outside" && len(began) != orphans {
				t.Errorf("%d of %d alarms run again", len(began), orphans)
			}
		})
	}
}

// TestAlarmEndsWithItsLease: the next owner runs the handler again, and both would be at work.
func TestAlarmEndsWithItsLease(t *testing.T) {
	withSettler(t, "outside",
		func(t *testing.T, c *nodetest.Cluster, next func() int, _ func() bool) {
			owner := next()
			before := settlersCanceled.Load()
			c.Cut(owner)
			next()
			c.Heal(owner)
			time.Sleep(2 * time.Second)
			if n := settlersCanceled.Load() - before; n != 1 {
				t.Errorf("%d contexts have ended, want that of the old owner", n)
			}
		})
}
