package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
)

// settler has an alarm that takes long, and crashes nothing. Its key says where it waits.
type settler struct {
	s     *actor.State
	began chan struct{}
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
		case <-time.After(10 * time.Second):
		}
		return nil
	}
	switch p.s.ID().Key {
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
		c := nodetest.Start(t, 3, actor.Define("Settler",
			func(_ context.Context, s *actor.State) (*settler, error) {
				return &settler{s, began}, nil
			}, actor.Interleaved()))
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
				if next(); quarantined() {
					t.Errorf("%s: quarantined, though no process has ended", key)
				}
			})
	}
}

// TestDeathsOutsideCountFromTheThird: the first death of all leaves no record.
func TestDeathsOutsideCountFromTheThird(t *testing.T) {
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
