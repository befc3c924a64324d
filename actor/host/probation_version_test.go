package host

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// deadlyWorker is a world in which the object "bad" has due work that never ends.
type deadlyWorker struct {
	*alarmTest
	killer  killer
	version atomic.Value
}

// inDeadlyWorker runs fn for an alarm and for a schedule, while that is repeated after a crash.
func inDeadlyWorker(t *testing.T, version string, fn func(w *deadlyWorker)) {
	for _, kind := range []string{"alarm", "schedule"} {
		t.Run(kind, func(t *testing.T) {
			w := new(deadlyWorker)
			w.version.Store(version)
			code := func(actor.ID) Code {
				return Code{Deployed: true, Version: w.version.Load().(string)}
			}

			inAlarms(t, Options{Code: code}, func(a *alarmTest) {
				w.alarmTest = a
				w.killer.end = make(chan struct{})
				defer close(w.killer.end)

				w.plan(kind)
				w.wantRuns(time.Minute, 1)
				w.ownerDies()
				w.wantRuns(0, 2)
				fn(w)
			})
		})
	}
}

func (w *deadlyWorker) plan(kind string) {
	die := func(context.Context, *probe) (string, error) {
		w.killer.run()
		return "", nil
	}
	w.does("die", die)
	w.handle(func(ctx context.Context, p *probe, _ actor.AlarmInfo) error {
		_, err := die(ctx, p)
		return err
	})

	w.does("plan", func(ctx context.Context, p *probe) (string, error) {
		at := time.Now().Add(time.Second)
		if kind == "alarm" {
			return "", p.st.SetAlarm(ctx, at)
		}
		return "", p.s.Schedule(ctx, "job", actor.At(at), "Do", "die")
	})
	w.send("bad", "Do", "plan").want("")
}

func (w *deadlyWorker) wantRuns(after time.Duration, runs int) {
	w.t.Helper()
	time.Sleep(after)
	w.killer.want(w.world, runs)
}

func TestAnotherVersionEndsAQuarantine(t *testing.T) {
	inDeadlyWorker(t, "one", func(w *deadlyWorker) {
		w.ownerDies()
		w.wantRuns(20*time.Second, 2)
		err := w.send("bad", "Read", nil).fails(actor.ErrQuarantined, actor.DidNotRun)
		if !strings.Contains(err.Message, "correct the Worker and deploy it, or roll it back") {
			w.t.Errorf("the advice is %q", err.Message)
		}

		w.version.Store("two")
		if q := w.h.Quarantined(); len(q) > 0 {
			w.t.Errorf("doctor would still name %v", q)
		}
		w.wantRuns(2*versionPoll, 3) // without any call

		// The new version was on probation, and the earlier deaths count.
		w.ownerDies()
		w.wantRuns(50*time.Second, 3)
		w.version.Store("one")
		w.send("bad", "Read", nil).want(int64(0))
		w.wantRuns(2*versionPoll, 4)
	})
}

func TestLearningTheVersionEndsNoQuarantine(t *testing.T) {
	for _, atTheCrash := range []string{"one", ""} {
		inDeadlyWorker(t, atTheCrash, func(w *deadlyWorker) {
			w.version.Store("")
			w.ownerDies()
			w.wantRuns(5*time.Second, 2)
			w.version.Store("one")
			w.wantRuns(5*time.Second, 2)

			// The next owner never sees the version that was blamed.
			w.version.Store("")
			w.ownerDies()
			w.wantRuns(5*time.Second, 2)
			w.version.Store("two")
			w.wantRuns(2*versionPoll, 3)
		})
	}
}

func TestVersionThatHasNotRunIsNotBlamed(t *testing.T) {
	inDeadlyWorker(t, "one", func(w *deadlyWorker) {
		w.version.Store("two")
		w.ownerDies()
		w.wantRuns(slotTime, 3)
	})
}

func TestQuarantineOfAWorkerEndsByItself(t *testing.T) {
	inDeadlyWorker(t, "one", func(w *deadlyWorker) {
		w.ownerDies()
		w.wantRuns(29*time.Second, 2)
		w.wantRuns(5*time.Second, 3)
	})
}
