package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tail"
)

// inFlows is inWorld for a class of flows, whose batches are applied at once.
func inFlows(t *testing.T, fn func(*flow.Flow, int) error, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) { withFlows(t, fn, test) })
}

func withFlows(t *testing.T, fn func(*flow.Flow, int) error, test func(w *world)) {
	h, err := New([]actor.Class{flow.Define("Probe", 1, fn)},
		Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, h: h}
	w.open(1, true)
	w.wait()
	defer w.close()
	test(w)
}

func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	w.wait()
}

// taking is a step's function that takes some time.
func taking(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func TestTailShowsEachAttempt(t *testing.T) {
	var tries atomic.Int32
	inFlows(t, func(f *flow.Flow, _ int) error {
		return cmp.Or(f.Do("reserve", taking(300*time.Millisecond)),
			f.Do("charge", func(context.Context) error {
				time.Sleep(200 * time.Millisecond)
				if tries.Add(1) == 1 {
					return errors.New("status 500")
				}
				return nil
			}),
			f.Do("mail", func(context.Context) error {
				return actor.Fail("bounced",
					"no such user")
			}))
	}, func(w *world) {
		read := func(q tail.Question) string {
			a, err := w.h.Tail().Read(context.Background(), &q)
			if err != nil {
				t.Fatal(err)
			}
			var lines []string
			for _, r := range a.Records {
				line := fmt.Sprintf("%s %s %s %dms", r.Kind, r.Method, r.Outcome, r.Run/1000)
				if r.Error != nil {
					line += " " + *r.Error
				}
				lines = append(lines, line)
			}
			return strings.Join(lines, "\n")
		}
		one := tail.Question{Reader: "one", Filter: tail.Filter{Method: "reserve"}}
		read(one)
		read(tail.Question{Reader: "all"})
		w.send("k", "Start", 0)
		w.pass(3 * time.Second)
		failures := "flow charge error 200ms status 500\n%sflow mail error 0ms bounced: no such " +
			"user\n" +
			"flow failed error 0ms bounced: no such user"
		for _, c := range [][2]string{
			{read(tail.Question{Reader: "all"}), "call Start ok 0ms\nflow reserve ok 300ms\n" +
				fmt.Sprintf(failures, "flow charge ok 200ms\n")},
			{read(one), "flow reserve ok 300ms"},
			{read(tail.Question{Reader: "late", Since: time.Hour}), fmt.Sprintf(failures, "")},
		} {
			if c[0] != c[1] {
				t.Errorf("got\n%s\nwant\n%s", c[0], c[1])
			}
		}
	})
}

func TestFailingFlows(t *testing.T) {
	var cured atomic.Bool
	inFlows(t, func(f *flow.Flow, n int) error {
		if n == 1 && !cured.Load() {
			panic("boom")
		}
		return cmp.Or(f.Do("charge", func(context.Context) error {
			if !cured.Load() {
				return errors.New("status 500")
			}
			return nil
		}), f.Sleep("pause", time.Hour))
	}, func(w *world) {
		want := func(want string) {
			t.Helper()
			got := ""
			for _, f := range w.h.Failing(10 * time.Minute) {
				got += fmt.Sprintf("%s %s %q %s;", f.Object.Key, f.Kind, f.Name, f.Error)
			}
			if got != want {
				t.Errorf("failing: %s; want %s", got, want)
			}
		}
		w.send("a", "Start", 0)
		w.send("b", "Start", 1)
		w.pass(9 * time.Minute)
		want(`b flow "" the flow panicked: boom;`) // no retry cures a stuck run
		// The next owner learns of them at their next try, and knows since when they fail.
		w.l.lose()
		w.open(2, true)
		w.pass(7 * time.Minute)
		want(`a flow "charge" status 500;b flow "" the flow panicked: boom;`)
		cured.Store(true)
		w.pass(7 * time.Minute)
		want("")
	})
}

func manySteps(f *flow.Flow, _ int) (err error) {
	for i := range 100 {
		err = f.Do(fmt.Sprint(i), taking(3*time.Second))
	}
	return err
}

// quietAfter asks for a hand-over as a node does, and returns when the shard is ready for it.
func (w *world) quietAfter(most time.Duration) time.Duration {
	began := time.Now()
	for time.Since(began) < most {
		w.h.DrainShard(fakeShard, 1)
		w.pass(100 * time.Millisecond)
		if d, _ := w.h.Drained(fakeShard); d.Quiet {
			break
		}
	}
	return time.Since(began)
}

// At every moment, some run is in the middle of a step.
func TestStepsGiveWayToAHandOver(t *testing.T) {
	inFlows(t, manySteps, func(w *world) {
		for i := range 6 {
			w.send(fmt.Sprint(i), "Start", 0)
			w.pass(500 * time.Millisecond)
		}
		if d := w.quietAfter(time.Minute); d > 4*time.Second {
			t.Errorf("the hand-over waited for %v; want the time of one step", d)
		}
		w.h.Resume(fakeShard)
		w.pass(302 * time.Second)
		w.send("0", "Status", nil).want(flow.Status{State: "done", Version: 1})
	})
}

func TestStepsGoOnWhileAHandOverWaitsForAnother(t *testing.T) {
	inFlows(t, func(f *flow.Flow, n int) error {
		if n == 1 {
			return f.Do("long", taking(10*time.Minute), flow.Timeout(time.Hour))
		}
		return manySteps(f, n)
	}, func(w *world) {
		w.send("long", "Start", 1)
		w.send("k", "Start", 0)
		w.wait()
		w.quietAfter(7 * time.Minute)
		w.send("k", "Status", nil).want(flow.Status{State: "done", Version: 1})
		w.pass(3 * time.Minute)
	})
}

// A run is in some step at each of many deaths, none of which it has caused.
func TestSlowStepsAreNotQuarantined(t *testing.T) {
	inFlows(t, manySteps, func(w *world) {
		w.send("k", "Start", 0)
		w.died = true
		for token := range uint64(8) {
			w.pass(4 * time.Second)
			w.l.lose()
			w.open(w.l.token+1, true)
			w.wait()
			if len(w.h.Quarantined()) > 0 {
				t.Fatalf("quarantined after %d deaths", token+1)
			}
		}
		w.pass(300 * time.Second)
		w.send("k", "Status", nil).want(flow.Status{State: "done", Version: 1})
	})
}

// Start costs a batch, each step one, and the end one.
func TestAStepCostsOneBatch(t *testing.T) {
	inFlows(t, manySteps, func(w *world) {
		before, _, _ := w.l.count()
		w.send("k", "Start", 0)
		w.pass(300 * time.Second)
		if after, _, _ := w.l.count(); after-before != 102 {
			t.Errorf("100 steps took %d batches; want 102", after-before)
		}
	})
}

// After an outage, all runs may be due at once. Each that runs takes memory.
func TestFlowsThatRunAreBounded(t *testing.T) {
	limits := alarm.DefaultLimits
	defer func() { alarm.DefaultLimits = limits }()
	alarm.DefaultLimits.Running = 10
	var began atomic.Int32
	inFlows(t, func(f *flow.Flow, _ int) error {
		return f.Do("a", func(ctx context.Context) error {
			began.Add(1)
			return taking(10 * time.Second)(ctx)
		})
	}, func(w *world) {
		for i := range 50 {
			w.send(fmt.Sprint(i), "Start", 0)
		}
		for _, want := range []int32{20, 50} {
			w.pass(5 * time.Second)
			if began.Load() != want {
				t.Errorf("%d runs have begun; want %d", began.Load(), want)
			}
			w.pass(time.Minute)
		}
		for i := range 50 {
			w.send(fmt.Sprint("later", i), "Start", 0)
		}
		w.pass(5 * time.Second)
		if began.Load() != 70 {
			t.Errorf("%d runs have begun; want 70, as all places were free again", began.Load())
		}
		w.pass(time.Minute)
	})
}

// Each bubble has a clock of its own. That of the first is a year ahead.
func TestBackOffOfAWrongClockIsPulledIn(t *testing.T) {
	var data map[string][]byte
	var cured atomic.Bool
	fn := func(f *flow.Flow, n int) error {
		switch {
		case n == 1 && !cured.Load():
			panic("boom")
		case n == 2:
			return f.Sleep("meant", time.Hour)
		}
		return f.Do("charge", func(context.Context) error {
			if !cured.Load() {
				return errors.New("status 500")
			}
			return nil
		})
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(365 * 24 * time.Hour)
		withFlows(t, fn, func(w *world) {
			for n := range 3 {
				w.send(fmt.Sprint(n), "Start", n)
			}
			w.pass(2 * time.Minute)
			data = w.l.data
		})
	})
	cured.Store(true)
	inFlows(t, fn, func(w *world) {
		w.l.lose()
		w.wait()
		w.l.data = data
		w.open(2, true)
		w.pass(time.Minute)
		w.send("0", "Status", nil).want(flow.Status{State: "done", Version: 1})
		w.send("1", "Status", nil).want(flow.Status{State: "done", Version: 1})
		w.send("2", "Status", nil).want(flow.Status{State: "running", Step: "meant", Version: 1})
	})
}
