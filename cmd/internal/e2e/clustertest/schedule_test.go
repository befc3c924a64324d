package clustertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// logbook declares two schedules, and records their runs.
type logbook struct {
	s    *actor.State
	down *atomic.Bool
}

func (d *logbook) Read(ctx context.Context) ([]string, error) {
	lines, _, err := actor.Get[[]string](ctx, d.s.Storage(), "lines")
	return lines, err
}

func (d *logbook) Write(ctx context.Context, text string) error {
	lines, err := d.Read(ctx)
	if err != nil || d.down.Load() {
		return errors.New("the logbook is down")
	}
	<-time.After(2 * time.Second)
	return d.s.Storage().Put(ctx, "lines", append(lines, text+actor.Due(ctx).Format(" Jan 2")))
}

func (d *logbook) Delay(ctx context.Context) error {
	err := errors.Join(d.s.Schedule(ctx, "often", actor.Every(3*time.Second), "Read", nil),
		d.s.Storage().Sync(ctx))
	<-time.After(4 * time.Second)
	return err
}

func TestOperatorRunsAScheduleNow(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		class := actor.Define("Log", func(ctx context.Context, s *actor.State) (*logbook, error) {
			third := time.Date(2000, 1, 3, 0, 0, 0, 0, time.UTC)
			return &logbook{s, &down}, errors.Join(
				s.Schedule(ctx, "cron", actor.Cron("0 0 2 * *", ""), "Write", "cron"),
				s.Schedule(ctx, "once", actor.At(third), "Write", "once"))
		})
		c := nodetest.StartApp(t, 3, cmd.App{Classes: []actor.Class{class},
			Authorize: func(_ context.Context, a actor.Access) error {
				if a.Action == actor.ActionRunSchedule && a.Object.Key == "secret" {
					return errors.New("not for you")
				}
				return nil
			}})
		ctx, cl := t.Context(), ops.New(c.Client(), cmdtest.NewAsker(c).Servers, time.Minute)
		run := func(object, name, refusal string) {
			t.Helper()
			err := cl.RunSchedule(ctx, object, name)
			if (err == nil) != (refusal == "") || errors.Is(err, ops.ErrMayHaveRun) ||
				err != nil && !strings.Contains(err.Error(), refusal) {
				t.Fatalf("%s %s: %v; want %q", object, name, err, refusal)
			}
		}
		want := func(lines ...string) {
			t.Helper()
			<-time.After(5 * time.Second)
			got, err := actor.Call[[]string](ctx, c.Client().Object("Log", "a"), "Read", nil)
			if err != nil || !slices.Equal(got, lines) {
				t.Fatalf("%q, %v; want %q", got, err, lines)
			}
		}
		want()
		run("Log/secret", "cron", "not for you")
		run("Log/a", "corn", "inspect lists")
		run("Log/a", "", "without a name")
		run("Log/a", "cron", "")
		<-time.After(time.Second)
		run("Log/a", "cron", "already running")
		want("cron Jan 1")

		c.Move("Log", "a") // so that the constructor declares the schedule again
		down.Store(true)
		run("Log/a", "once", "")
		want("cron Jan 1")
		for line, err := range cl.Export(ctx, ops.ExportOptions{Class: "Log", Key: "a"}) {
			copied := strings.Replace(string(line.JSON), "Log/a", "Log/held", 1)
			if err := errors.Join(err, cl.Change(ctx, ops.ChangeRequest{Object: "Log/held",
				Line: []byte(copied), HoldSince: time.Now().UnixMilli()})); err != nil {
				t.Fatalf("importing a schedule that runs early: %v", err)
			}
		}
		run("Log/held", "cron", "resume it first")
		down.Store(false)
		run("Log/a", "once", "")
		want("cron Jan 1", "once Jan 1")
		c.Skip(72 * time.Hour)
		want("cron Jan 1", "once Jan 1", "cron Jan 2")

		// A call keeps the object busy, so that the run which is due waits in the mailbox.
		go c.Client().Object("Log", "a").Call(ctx, "Delay", nil, nil)
		<-time.After(3500 * time.Millisecond)
		run("Log/a", "often", "already running or due")
	})
}

func (d *logbook) Arm(ctx context.Context) error {
	return d.s.Storage().SetAlarm(ctx, time.Now().Add(24*time.Hour))
}

func (d *logbook) Alarm(ctx context.Context, info actor.AlarmInfo) error {
	return d.Write(ctx, fmt.Sprint("retry:", info.IsRetry))
}

func TestOperatorRunsAnAlarmNow(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		class := actor.Define("Log", func(_ context.Context, s *actor.State) (*logbook, error) {
			return &logbook{s, &down}, nil
		})
		c := nodetest.StartApp(t, 3, cmd.App{Classes: []actor.Class{class},
			Authorize: func(_ context.Context, a actor.Access) error {
				if a.Action == actor.ActionRunSchedule && a.Object.Key == "secret" {
					return errors.New("not for you")
				}
				return nil
			}})
		ctx, cl := t.Context(), ops.New(c.Client(), cmdtest.NewAsker(c).Servers, time.Minute)
		log := c.Client().Object("Log", "a")
		ends := func(err error, refusal string) {
			t.Helper()
			if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
				t.Fatalf("got %v, want %q", err, refusal)
			}
		}
		want := func(lines ...string) {
			t.Helper()
			<-time.After(5 * time.Second)
			got, err := actor.Call[[]string](ctx, log, "Read", nil)
			if err != nil || !slices.EqualFunc(got, lines, strings.HasPrefix) {
				t.Fatalf("%q, %v; want %q", got, err, lines)
			}
		}

		want()
		ends(cl.RunAlarm(ctx, "Log/secret"), "not for you")
		ends(cl.RunAlarm(ctx, "Log/a"), "none set")
		ends(log.Call(ctx, "Arm", nil, nil), "")
		ends(cl.RunSchedule(ctx, "Log/a", "alarm"), "--alarm")
		ends(cl.Change(ctx, ops.ChangeRequest{Object: "Log/a", Pause: true}), "")
		ends(cl.RunAlarm(ctx, "Log/a"), "resume it first")
		ends(cl.Change(ctx, ops.ChangeRequest{Object: "Log/a", Resume: true}), "")
		want()

		ends(cl.RunAlarm(ctx, "Log/a"), "")
		<-time.After(time.Second)
		ends(cl.RunAlarm(ctx, "Log/a"), "already running")
		want("retry:false")

		down.Store(true)
		ends(log.Call(ctx, "Arm", nil, nil), "")
		c.Move("Log", "a")
		ends(cl.RunAlarm(ctx, "Log/a"), "")
		<-time.After(45 * time.Second) // the next retry is more than 15 s away
		down.Store(false)
		ends(cl.RunAlarm(ctx, "Log/a"), "")
		want("retry:false", "retry:true")

		c.Skip(72 * time.Hour)
		want("retry:false", "retry:true")
	})
}
