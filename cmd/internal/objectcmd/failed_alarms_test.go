//go:build slow

package objectcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

type bank struct {
	isUp atomic.Bool
	runs atomic.Int32
}

type invoice struct {
	s    *actor.State
	bank *bank
}

func (i *invoice) Arm(ctx context.Context, in time.Duration) error {
	return i.s.Storage().SetAlarm(ctx, time.Now().Add(in))
}

func (i *invoice) Alarm(context.Context, actor.AlarmInfo) error {
	i.bank.runs.Add(1)
	if !i.bank.isUp.Load() {
		return errors.New("the bank\nis down")
	}
	return nil
}

func TestOperatorListsRunsAndDropsTheFailedAlarmsOfAClass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 2*failedAtOnce + 1
		b, ctx := new(bank), t.Context()
		build := func(_ context.Context, s *actor.State) (*invoice, error) {
			return &invoice{s, b}, nil
		}
		c := nodetest.Start(t, 3, actor.Define("Invoice", build), actor.Define("Invoices", build))
		cl := cmdtest.NewAsker(c)
		cl.Client = ops.New(c.Client(), cl.Servers, time.Minute)
		arm := func(class, key string, in time.Duration) {
			if err := c.Client().Object(class, key).Call(ctx, "Arm", in, nil); err != nil {
				t.Fatal(err)
			}
		}
		sweep := func(s *alarmSweep, changed, refused, runs int) {
			t.Helper()
			b.runs.Store(0)
			err := s.changeAll(ctx, &shell.App{Err: io.Discard}, cl)
			<-time.After(10 * time.Second)
			if err != nil || s.changed != changed || s.refused != refused ||
				int(b.runs.Load()) != runs {
				t.Fatalf("%d changed, %d refused (%v), %d runs, %v", s.changed, s.refused,
					s.refusal, b.runs.Load(), err)
			}
		}
		run := func() *alarmSweep {
			return &alarmSweep{class: "Invoice", change: (*shell.Asker).RunFailedAlarm}
		}
		diagnose := func() (text string) {
			h, err := cl.Health(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range h.Findings {
				if f.Cause == "dropped-alarm" && !h.OK {
					text += f.Problem + "\n" + f.Advice + "\n"
				}
			}
			return text
		}

		for i := range n {
			arm("Invoice", fmt.Sprint(i), 0)
		}
		arm("Invoice", "healthy", 24*time.Hour)
		arm("Invoices", "it's late", 0)
		<-time.After(3 * time.Minute)
		c.Move("Invoice", "0")
		c.Settle()

		text := diagnose()
		for _, want := range []string{"65 alarms of class Invoice have failed", "is down",
			"schedule run Invoice --failed-alarms", `drop 'Invoices/it'\''s late' --alarm`} {
			if !strings.Contains(text, want) || len(text) > 700 {
				t.Errorf("doctor lacks %q, or says too much:\n%s", want, text)
			}
		}

		var out, more strings.Builder
		for q := (ops.ObjectsRequest{AllClasses: true, Limit: 20}); ; more.Reset() {
			err := listFailedAlarms(ctx, &shell.App{Out: &out, Err: &more}, cl, q, false)
			if err != nil {
				t.Fatal(err)
			}
			_, q.Cursor, _ = strings.Cut(strings.TrimSpace(more.String()), "--cursor ")
			if q.Cursor == "" {
				break
			}
		}
		if got := strings.Count(out.String(), `the bank\nis down`); got != n+1 {
			t.Errorf("%d alarms are listed:\n%s", got, &out)
		}

		sweep(run(), n, 0, n) // each fails again, once
		line := []byte(`{"object":"Invoice/held","storage":[],` +
			`"alarm":{"at":"1999-01-01T00:00:00Z","failed_at":"1999-01-01T00:03:00Z"}}`)
		err := cl.Change(ctx, ops.ChangeRequest{Object: "Invoice/held", Line: line, HoldSince: 1})
		if err != nil {
			t.Fatal(err)
		}
		b.isUp.Store(true)
		sweep(run(), n, 1, n)

		for _, class := range []string{"Invoice", "Invoices"} {
			sweep(&alarmSweep{class: class, change: (*shell.Asker).DropFailedAlarm}, 1, 0, 0)
		}
		if text := diagnose(); text != "" {
			t.Errorf("doctor still says: %s", text)
		}
		err = cl.DropFailedAlarm(ctx, "Invoice/healthy")
		if i, _ := cl.Inspect(ctx, "Invoice/healthy"); !errors.Is(err, ops.ErrNoFailedAlarm) ||
			i.Alarm == nil || i.Alarm.IsFailed() {
			t.Errorf("the healthy alarm: %v, %+v", err, i)
		}
	})
}
