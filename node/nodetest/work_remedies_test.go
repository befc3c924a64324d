package nodetest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Each test here does what doctor or an error advises, and sees that it helps.

// skipToRetry lets so much time pass that failing work is tried again, and doctor names it.
func (o *overseen) skipToRetry() {
	time.Sleep(time.Second)
	o.Skip(ops.FailingTime)
	o.Settle()
	time.Sleep(3 * time.Second)
}

func (o *overseen) wantAdvice(want, misleading string) {
	o.t.Helper()
	all := o.findings("failing-work")
	if len(all) != 1 || !strings.Contains(all[0], want) || strings.Contains(all[0], misleading) {
		o.t.Errorf("%q; want one finding with %q, and without %q", all, want, misleading)
	}
}

func (o *overseen) wantNothingFailing() {
	o.t.Helper()
	if all := o.findings("failing-work"); all != nil {
		o.t.Errorf("after the remedy: %q", all)
	}
}

func startErrand(t *testing.T, c actor.Class) *overseen {
	o := &overseen{t: t, Cluster: start(t, 1, 2, c)}
	if err := o.Client().Object("Errand", "1").Call(t.Context(), "Start", 1, nil); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	return o
}

func (o *overseen) wantErrandToEnd(state string) {
	o.t.Helper()
	o.skipToRetry()
	s, err := actor.Call[flow.Status](o.t.Context(), o.Client().Object("Errand", "1"), "Status", nil)
	if s.State != state {
		o.t.Errorf("%+v, %v; want %s", s, err, state)
	}
	o.wantNothingFailing()
}

func TestRemedyForAFailedUndo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Bool
		var undone atomic.Int32
		undo := func(context.Context) error {
			if !open.Load() {
				return errors.New("the bank is shut")
			}
			undone.Add(1)
			return nil
		}
		release := func(again bool) actor.Class {
			return flow.Define("Errand", 1, func(f *flow.Flow, _ int) error {
				f.Undo(func() error { return f.Do("release", undo) })
				f.Undo(func() error {
					err := f.Do("refund", undo, flow.Tries(1))
					if err != nil && again {
						return f.Do("refund again", undo)
					}
					return err
				})
				return errors.New("sold out")
			})
		}
		o := startErrand(t, release(false))
		open.Store(true)
		o.skipToRetry()
		o.wantAdvice("deploy code that fits", "by itself")
		o.Update(0, release(true))
		o.wantErrandToEnd("failed")
		if undone.Load() != 2 {
			t.Errorf("%d steps were undone, want 2", undone.Load())
		}
	})
}

func TestRemedyForARunOfNewerCode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nap := func(f *flow.Flow, _ int) error { return f.Sleep("nap", 20*time.Second) }
		o := startErrand(t, flow.Define("Errand", 2, nap))
		o.Update(0, flow.Define("Errand", 1, nap))
		time.Sleep(20 * time.Second)
		o.wantAdvice("deploy that release again", "fix the method")
		o.Update(0, flow.Define("Errand", 2, nap))
		o.wantErrandToEnd("done")
	})
}

func TestRemedyForAFailingStep(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		printer := &bureau{mended: new(atomic.Bool)}
		o := startErrand(t, flow.Define("Errand", 1, func(f *flow.Flow, _ int) error {
			return f.Do("print", printer.Break)
		}))
		o.skipToRetry()
		o.wantAdvice("remove the cause", "runs resolve")
		printer.mended.Store(true)
		o.wantErrandToEnd("done")
	})
}

func (b *bureau) Forget(ctx context.Context, name string) error { return b.s.Unschedule(ctx, name) }

// buildBureau returns a release of the class whose constructor runs prepare.
func (o *overseen) buildBureau(prepare func(context.Context, *actor.State) error,
	opts ...actor.ClassOption) actor.Class {
	return actor.Define("Bureau", func(ctx context.Context, s *actor.State) (*bureau, error) {
		return &bureau{s, &o.mended}, prepare(ctx, s)
	}, opts...)
}

// Unschedule alone does not end a cron that the next constructor declares again.
func TestRemedyForADeclaredSchedule(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := &overseen{t: t}
		o.Cluster = start(t, 1, 2, o.buildBureau(func(ctx context.Context, s *actor.State) error {
			return s.Schedule(ctx, "audit", actor.Cron("* * * * *", ""), "Break", nil)
		}))
		o.call("a", "Note", "hello", nil)
		o.skipToRetry()
		o.skipToRetry()
		o.wantAdvice("unschedule it and no longer declare it", "fix the constructor")
		o.Update(0, bureauClass(&o.mended))
		o.call("a", "Forget", "audit", nil)
		o.skipToRetry()
		o.call("a", "Note", "again", nil)
		o.wantNothingFailing()
		if o.inspect("a").ScheduleCount != 0 {
			t.Error("the schedule is back")
		}
	})
}

func TestRemedyForAFailingConstructor(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Later", nil, nil)
		o.Update(0, o.buildBureau(func(context.Context, *actor.State) error {
			return errors.New("no settings")
		}, actor.Autostart("job")))
		time.Sleep(ops.FailingTime + time.Minute)
		o.wantFinding("failing-work", `schedule "later"`, "fix the constructor")
		o.wantFinding("failing-work", "autostart Bureau/job", "fix the constructor")
		o.Update(0, o.buildBureau(func(ctx context.Context, s *actor.State) error {
			return s.Schedule(ctx, "yearly", actor.Cron("0 8 1 6 *", ""), "Note", "yearly")
		}, actor.Autostart("job")))
		o.skipToRetry()
		o.wantNotes("a", "later ")
		o.wantNothingFailing()
		if o.inspect("job").ScheduleCount != 1 {
			t.Error("the autostart has declared no schedule")
		}
	})
}

func TestRemedyForAnUnknownClass(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		o.call("a", "Later", nil, nil)
		o.Update(0, stock.Counter())
		time.Sleep(20 * time.Second)
		o.wantFinding("unknown-class", "deploy a program that has the class")
		o.Update(0, bureauClass(&o.mended))
		if all := o.findings("unknown-class"); all != nil {
			t.Errorf("after the deployment: %q", all)
		}
		o.wantNotes("a", "later ")
	})
}

func TestRemedyForAReceiverOfNewerCode(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := &overseen{t: t}
		o.mended.Store(true)
		newer := o.buildBureau(func(context.Context, *actor.State) error { return nil },
			actor.StateVersion(1, nil))
		o.Cluster = start(t, 1, 2, newer)
		o.call("other", "Note", "first", nil)
		o.Update(0, bureauClass(&o.mended))
		o.call("a", "Post", nil, nil)
		time.Sleep(time.Minute)
		o.skipToRetry()
		o.wantAdvice("the release that it needs", "fix the method")
		o.Update(0, newer)
		o.skipToRetry()
		o.wantNothingFailing()
		o.wantNotes("other", "first second ")
	})
}

func TestRemediesForAnObjectWithTooMuchWork(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := oversee(t, 1)
		for round := range 10 {
			o.call("a", "Flood", round, nil)
		}
		for method, advice := range map[string]string{"Later": "more objects", "Post": "inspect"} {
			err := o.Client().Object("Bureau", "a").Call(t.Context(), method, nil, nil)
			if err == nil || !strings.Contains(err.Error(), advice) {
				t.Errorf("%s: %v; want %q", method, err, advice)
			}
		}
		o.call("b", "Later", nil, nil)
		time.Sleep(2 * time.Second)
		first := o.inspect("a").Messages[0]
		if _, err := o.operator().DropAll(t.Context(), "Bureau/a", first.To); err != nil ||
			!strings.Contains(first.LastError, "jammed") {
			t.Fatalf("%+v, %v", first, err)
		}
		o.call("a", "Post", nil, nil)
	})
}
