package nodetest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// laggingJob has an alarm that takes three minutes, and a call that keeps it from beginning.
type laggingJob struct {
	s     *actor.State
	begun *atomic.Bool
}

func (j *laggingJob) Arm(ctx context.Context) error {
	return j.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

func (j *laggingJob) Block(ctx context.Context) error { return sleep.For(ctx, time.Hour) }

func (j *laggingJob) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	j.begun.Store(true)
	return sleep.For(ctx, 3*time.Minute)
}

func TestDoctorReportsWorkThatNeverBegins(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var begun atomic.Bool
		c := Start(t, 1, actor.Define("Job",
			func(_ context.Context, s *actor.State) (*laggingJob, error) {
				return &laggingJob{s, &begun}, nil
			}))
		job := c.Client().Object("Job", "a")
		if err := job.Call(t.Context(), "Arm", nil, nil); err != nil {
			t.Fatal(err)
		}

		var caller sync.WaitGroup
		defer caller.Wait()
		ctx, endCall := context.WithTimeout(t.Context(), time.Hour)
		defer endCall()
		caller.Go(func() { _ = job.Call(ctx, "Block", nil, nil) }) // the restart fails it
		time.Sleep(30 * time.Second)
		c.wantProblems("")
		time.Sleep(time.Minute)
		c.wantProblems("work-overdue")

		c.Stop(0)
		c.Restart(0)
		for range 4 { // a long handler is not overdue
			c.wantProblems("")
			time.Sleep(time.Minute)
		}
		if !begun.Load() {
			t.Error("the alarm has not begun")
		}
	})
}
