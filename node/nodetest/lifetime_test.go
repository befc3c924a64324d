package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type subscriber struct{ s *actor.State }

func (*subscriber) Ping(context.Context) error  { return nil }
func (*subscriber) Panic(context.Context) error { panic("as the test wants") }

func (o *subscriber) Remind(ctx context.Context) error {
	return o.s.Storage().SetAlarm(ctx, time.Now().Add(time.Minute))
}

func (o *subscriber) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return o.s.Storage().Put(ctx, "rang", true)
}

func (o *subscriber) HasRung(ctx context.Context) (bool, error) {
	rang, _, err := actor.Get[bool](ctx, o.s.Storage(), "rang")
	return rang, err
}

func TestConstructorsContextEndsWithItsActivation(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		contexts, activations := map[string]context.Context{}, 0
		// An owner that is cut off learns that a moment after the others.
		overlaps, isCut, late := make(chan time.Duration, 8), false, 0
		var longest time.Duration
		class := actor.Define("Feed", func(ctx context.Context, s *actor.State) (*subscriber, error) {
			mu.Lock()
			defer mu.Unlock()
			if last := contexts[s.ID().Key]; last != nil && last.Err() == nil {
				if !isCut {
					t.Errorf("%v has two live contexts", s.ID())
				}
				began := time.Now()
				context.AfterFunc(last, func() { overlaps <- time.Since(began) })
				late++
			}
			contexts[s.ID().Key] = ctx
			activations++
			go func() { <-ctx.Done() }()
			return &subscriber{s}, nil
		}, actor.IdleTimeout(2*time.Second))
		c := nodetest.Start(t, 3, class)
		pingAll := func() (goroutines int) {
			for i := range 8 {
				err := c.Client().Object("Feed", fmt.Sprint(i)).Call(t.Context(), "Ping", nil, nil)
				if e, _ := errors.AsType[*actor.Error](err); err != nil && e.Outcome != actor.MayHaveRun {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			return runtime.NumGoroutine()
		}

		random, rounds := rand.New(rand.NewPCG(1, 2)), slowtest.Pick(40, 1000)
		var level int
		for round := range rounds {
			pingAll()
			key := fmt.Sprint(random.IntN(8))
			switch round % 4 {
			case 0:
				c.Move("Feed", key)
			case 1:
				time.Sleep(15 * time.Second) // all are evicted
			case 2:
				owner := c.Owner("Feed", key)
				isCut = true
				c.Cut(owner)
				pingAll()
				pingAll()
				for isCut = false; late > 0; late-- {
					longest = max(longest, <-overlaps)
				}
				c.Heal(owner)
				c.Settle()
			case 3:
				_ = c.Client().Object("Feed", key).Call(t.Context(), "Panic", nil, nil)
			}
			if round == 7 {
				level = pingAll()
			}
		}

		last := pingAll()
		t.Logf("%d activations; %d goroutines at first, %d at last", activations, level, last)
		t.Logf("the longest overlap was %v", longest)
		if longest > 2*time.Second {
			t.Error("an owner that was cut off has kept a context for too long")
		}
		if last > level+level/10 || activations < rounds {
			t.Error("the goroutines have grown, or the objects were not replaced")
		}

		for i := range c.Len() {
			c.Stop(i)
		}
		for key, ctx := range contexts {
			if ctx.Err() == nil {
				t.Errorf("the context of %s has outlived its node", key)
			}
		}
	})
}

func TestRefusedRollbackIsNamedAndItsAlarmsReturn(t *testing.T) {
	slowtest.Only(t)
	release := func(steps ...string) actor.Class {
		return actor.Define("Feed", func(ctx context.Context, s *actor.State) (*subscriber, error) {
			_, err := sqlite.Open(ctx, s, append([]string{
				`CREATE TABLE t (a); INSERT INTO t VALUES (1)`}, steps...)...)
			return &subscriber{s}, err
		})
	}
	broken := actor.Define("Feed", func(context.Context, *actor.State) (*subscriber, error) {
		return nil, errors.New("no configuration")
	})
	for want, older := range map[string]actor.Class{"has run 2 schema steps": release(),
		"no configuration": broken} {
		synctest.Test(t, func(t *testing.T) {
			newer := release(`CREATE UNIQUE INDEX by_a ON t (a)`)
			c := nodetest.Start(t, 1, newer)
			feed := c.Client().Object("Feed", "a")
			if err := feed.Call(t.Context(), "Remind", nil, nil); err != nil {
				t.Fatal(err)
			}
			examine := func() string {
				health, err := ops.At(c.Client(), c.Node(0).Addr()).Health(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				return fmt.Sprintf("%+v", health.Findings)
			}

			c.Update(0, older)
			for _, wait := range []time.Duration{75 * time.Second, 20 * time.Minute} {
				time.Sleep(wait)
				if got := examine(); !strings.Contains(got, "constructor of Feed/a") ||
					!strings.Contains(got, want) {
					t.Errorf("after %v doctor finds %s", wait, got)
				}
			}

			c.Update(0, newer)
			time.Sleep(3 * time.Second)
			if rang, err := actor.Call[bool](t.Context(), feed, "HasRung", nil); !rang {
				t.Errorf("the alarm has not run: %v", err)
			}
			if got := examine(); strings.Contains(got, "Feed") {
				t.Errorf("with fitting code, doctor finds %s", got)
			}
		})
	}
}

func TestDoctorNamesOnlyConstructorsThatKeepFailing(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("Feed",
			func(_ context.Context, s *actor.State) (*subscriber, error) {
				switch s.ID().Key[0] {
				case 'r':
					return nil, actor.Fail("unknown", "there is no such feed")
				case 'e':
					return nil, errors.New("no broker")
				case 'p':
					panic("no broker")
				}
				return &subscriber{s}, nil
			}))
		for _, step := range []struct {
			keys    string
			isNamed bool
		}{{"r r r r", false}, {"e1 e2", false}, {"p", true}, {"good", false}, {"p p good2", true}} {
			for key := range strings.FieldsSeq(step.keys) {
				_ = c.Client().Object("Feed", key).Call(t.Context(), "Ping", nil, nil)
			}
			time.Sleep(10 * time.Second) // a node keeps its last checkup for a while

			health, err := ops.At(c.Client(), c.Node(0).Addr()).Health(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(health.Findings); strings.Contains(got, "no broker") != step.isNamed {
				t.Errorf("after %s doctor finds %s", step.keys, got)
			}
		}
	})
}
