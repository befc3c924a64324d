//go:build slow

package console_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStuckRunsAreCountedAndRepairedInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	var open atomic.Bool
	var refunds atomic.Int32
	order := flow.Define("Order", 1, func(f *flow.Flow, n int) error {
		if n >= 40 {
			return f.Wait("packed", time.Hour, nil)
		}
		f.Undo(func() error {
			return f.Do("refund", func(context.Context) error {
				if !open.Load() {
					return actor.Fail("shut", "<img src=x> the bank is shut")
				}
				refunds.Add(1)
				return nil
			})
		})
		return errors.New("sold out")
	})
	b, m := startBrowser(t), start(t, 1, "")[0]
	restart := func() {
		m.stop()
		m.run(t, order)
		select {
		case <-m.Serving():
		case <-time.After(time.Minute):
			t.Fatal("the node does not serve")
		}
	}
	restart()
	for n := range 50 {
		run := m.Client().Object("Order", fmt.Sprint(n))
		if err := run.Call(t.Context(), "Start", n, nil); err != nil {
			t.Fatal(err)
		}
	}
	b.do(chromedp.Navigate(m.url))
	b.await("main", "40 runs of Order are stuck")
	b.do(chromedp.Navigate("about:blank"))
	restart()
	b.do(chromedp.Navigate(m.url))
	b.await("main", "40 runs of Order are stuck")
	b.do(chromedp.Navigate(m.url + "#/objects/Order"))
	b.await(".to-runs", "40 stuck runs")
	b.do(chromedp.Click(".to-runs a"))
	b.await(".run-list", "50 runs (40 stuck, 10 running)", "<img src=x>")
	b.do(chromedp.Click("[name=resolve]"))
	b.await(".repair", "at different steps")

	b.do(chromedp.Click(".matches a"))
	b.await(".flow .state", "stuck at refund")
	b.do(chromedp.Click("[name=resolve]"))
	b.await(".repair .offer", "Resolve Order/0 at refund?")
	b.picture("run-resolve")
	b.do(chromedp.SendKeys(".repair [name=value]", "[1"), chromedp.Click(".repair .main"))
	b.await(".repair .note", "this is not JSON")
	b.staysTrue(holds(".repair [name=value]", "[1"))
	b.do(chromedp.Focus(".repair [name=value]"), chromedp.KeyEvent(kb.End+"\b\b"))
	b.loseResponses("call")
	b.do(chromedp.Click(".repair .main"))
	b.staysTrue(shows(".repair .note", "may have run"), `!document.querySelector(".repair .main")`)
	b.await(".flow .state", "failed")
	b.await(".flow", "after an operator's resolve")

	open.Store(true)
	b.do(chromedp.Navigate(m.url + "#/runs/Order?state=stuck"))
	b.await(".run-list", "39 runs (39 stuck)")
	b.do(chromedp.Click("[name=retry]"))
	b.await(".repair .offer", "Retry 39 runs at refund?")
	b.picture("runs")
	if n := refunds.Load(); n != 0 {
		t.Errorf("%d refunds before the confirmation", n)
	}
	b.do(chromedp.Click(".repair .main"))
	b.await(".repair", "Accepted by 39 of 39 runs.")
	b.await("#health", "1 of 1 nodes answer")
}

func TestFailedRunsAreRestartedInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	const ship = "<img src=x> ship"
	var open atomic.Bool
	var payments atomic.Int32
	order := flow.Define("Order", 1, func(f *flow.Flow, _ int) error {
		err := f.Do("pay", func(context.Context) error {
			payments.Add(1)
			return nil
		})
		if err != nil {
			return err
		}
		return f.Do(ship, func(context.Context) error {
			if !open.Load() {
				return actor.Fail("shut", "the depot is shut")
			}
			return nil
		})
	})
	b, m := startBrowser(t), start(t, 1, "")[0]
	m.stop()
	m.run(t, order)
	select {
	case <-m.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	if err := m.Client().Object("Order", "3").Call(t.Context(), "Cancel", nil, nil); err != nil {
		t.Fatal(err)
	}
	await := func(n int) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := flow.Await[any](ctx, m.Client().Object("Order", fmt.Sprint(n)))
		return err
	}
	for n := range 4 {
		run := m.Client().Object("Order", fmt.Sprint(n))
		if err := run.Call(t.Context(), "Start", n, nil); err != nil {
			t.Fatal(err)
		}
		if err := await(n); !errors.Is(err, flow.ErrFailed) {
			t.Fatal(err)
		}
	}

	b.do(chromedp.Navigate(m.url + "#/object/Order/0"))
	b.await(".flow .state", "failed at "+ship)
	b.do(chromedp.Click("[name=restart]"))
	b.await(".repair .offer", "Restart Order/0?", ship)
	b.choose("[name=from]", ship)
	b.staysTrue(holds("[name=from]", ship))
	b.picture("run-restart")
	if made := b.eval(`String(document.querySelectorAll("main img").length)`); made != "0" {
		t.Errorf("users' text became %s parts of the page", made)
	}
	b.do(chromedp.Click(".repair .main"))
	b.await(".flow .state", "failed at "+ship, "after 1 restart")

	open.Store(true)
	b.do(chromedp.Navigate(m.url + "#/runs/Order?state=failed"))
	b.await(".run-list", "4 runs (4 failed)")
	b.do(chromedp.Click("[name=restart]"))
	b.await(".repair .offer", "Restart 3 runs?", "Canceled runs are left out")
	b.do(chromedp.SendKeys("[name=from]", "shop"))
	b.picture("runs-restart")
	b.do(chromedp.Click(".repair .main"))
	b.await(".repair", "Accepted by 0 of 3 runs", `choose "pay", "`+ship)
	if n := payments.Load(); n != 3 {
		t.Errorf("got %d payments, want 3", n)
	}

	b.do(chromedp.Click("[name=restart]"), chromedp.Click(".repair .main"))
	b.await(".repair", "Accepted by 3 of 3 runs.")
	for n := range 4 {
		if err := await(n); (err != nil) != (n == 3) {
			t.Errorf("Order/%d: %v", n, err)
		}
	}
	if n := payments.Load(); n != 6 {
		t.Errorf("got %d payments, want 6", n)
	}
}
