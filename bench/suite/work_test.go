package suite

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestMessages(t *testing.T) {
	r := runVirtual(t, "messages", func(o *Options) { o.Window = 300 * time.Millisecond })
	if c := r.Check; c.Counted != c.Acknowledged || c.Counted < r.Ops || len(r.Errors) > 0 {
		t.Errorf("%d messages, %v, errors %v", r.Ops, c, r.Errors)
	}
}

// The time until the operations have taken effect counts, and so does its CPU time.
func TestSettlingCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := bench.Load{Callers: 1, Objects: 1, Window: time.Second}
		target, err := NewCounters(t.Context(), newMemory(), classes.Counter, Increment, l)
		if err != nil {
			t.Fatal(err)
		}
		var used time.Duration
		r, err := bench.Drive(t.Context(), target, l, bench.Hooks{
			CPU: func() (time.Duration, error) { return used, nil },
			Settle: func(context.Context, *bench.Tally) error {
				time.Sleep(3 * time.Second)
				used = time.Hour
				return nil
			}})
		if err != nil {
			t.Fatal(err)
		}
		if r.OpsPerSecond < 240 || r.OpsPerSecond > 251 || r.CPUPerOp < 3.5e6 {
			t.Errorf("%v operations a second, %v µs each", r.OpsPerSecond, r.CPUPerOp)
		}
	})
}

// The check notices each way in which messages can go wrong.
func TestWrongMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := nodetest.Start(t, 1, bench.Classes()...).Client()
		for _, c := range []struct {
			acked, doubt int
			sent         int64
			taken        []int64
			want         string
		}{
			{1, 1, 2, []int64{1, 2}, ""},
			{2, 0, 2, []int64{1}, "got 1 of 2"},
			{2, 0, 2, []int64{1, 2, 2}, "got 3 of 2"},
			{2, 0, 2, []int64{2, 1}, "2 messages out of order"},
			{2, 0, 2, []int64{1, 1}, "1 messages out of order"},
			{2, 0, 1, []int64{1}, "counts 1: 2 acknowledged"},
		} {
			m := &messages{cl, newKeys(t.Context()),
				bench.Load{Callers: 1, Objects: 1, Timeout: time.Second}}
			told := bench.NewTally(m.load)
			for range c.acked {
				told.Note(0, nil)
			}
			for range c.doubt {
				told.Note(0, errors.New("no reply"))
			}
			take := func(key string, n int64) {
				err := cl.Object(classes.Mail, key).Call(t.Context(), "Take", n, nil)
				if err != nil {
					t.Fatal(err)
				}
			}
			for n := range c.sent { // raises the sender's count, and sends nothing
				take(m.senders.of(0), n+1)
			}
			for _, n := range c.taken {
				take(m.receiver(0), n)
			}
			got, err := m.Verify(t.Context(), told)
			if err != nil || got.OK != (c.want == "") || !strings.Contains(got.String(), c.want) {
				t.Errorf("%+v: %v, %v", c, got, err)
			}
		}
	})
}

func TestSchedules(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "schedules", func(o *Options) { o.Objects, o.Warmup = 100, 0 })
	if r.Objects != 100 || r.Check.Counted != 100 ||
		figureOf(t, r, "heap in use of the nodes") != 3 {
		t.Errorf("%v, figures %v", r.Check, r.Figures)
	}
}

// The check notices a schedule that is missing, and one that waits for another time.
func TestWrongSchedules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &schedules{nodetest.Start(t, 1, bench.Classes()...).Client(), newKeys(t.Context()),
			bench.Load{Callers: 1, Fresh: true, Timeout: time.Minute}, time.Now().AddDate(1, 0,
				0).UnixMilli()}
		told := bench.NewTally(s.load)
		told.Note(0, s.Do(t.Context(), bench.Op{Object: 0}))
		told.Note(1, nil)
		told.Note(2, s.ref(2).Call(t.Context(), "Set", s.due(2)+1, nil))
		c, err := s.Verify(t.Context(), told)
		if err != nil || c.Acknowledged != 3 || c.Counted != 1 || len(c.Wrong) != 2 {
			t.Errorf("%v, %v", c, err)
		}
	})
}

func TestSteps(t *testing.T) {
	slowtest.Only(t)
	r := runVirtual(t, "steps", func(o *Options) { o.Window = 300 * time.Millisecond })
	if c := r.Check; c.Counted < r.Ops || len(r.Errors) > 0 ||
		figureOf(t, r, "steps in a second") != 5*r.OpsPerSecond {
		t.Errorf("%d runs, %v, errors %v, figures %v", r.Ops, c, r.Errors, r.Figures)
	}
	if _, err := NewRuns(nil, bench.Load{}); err == nil {
		t.Error("it takes a load that would start a run twice")
	}
}

// The check notices a run that fails or never ends, and accepts one that is only late.
func TestWrongSteps(t *testing.T) {
	class := flow.Define(classes.Flow, 1, func(f *flow.Flow, n int) error {
		if n == 0 {
			return actor.Fail("wrong", "it fails")
		}
		return f.Sleep("late", []time.Duration{1: 1500 * time.Millisecond, 2: time.Hour}[n])
	})
	synctest.Test(t, func(t *testing.T) {
		l := bench.Load{Callers: 1, Fresh: true, Timeout: 2 * time.Second}
		target, told := newRuns(nodetest.Start(t, 1, class).Client(), "run-", l), bench.NewTally(l)
		for i := range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			told.Note(i, target.Do(ctx, bench.Op{Object: i}))
			cancel()
		}
		c, err := target.Verify(t.Context(), told)
		if err != nil || c.MayHaveRun != 3 || c.Counted != 1 || len(c.Wrong) != 2 {
			t.Errorf("%v, %v", c, err)
		}
	})
}
