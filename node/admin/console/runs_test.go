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

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node/slowtest"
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
	b.do(chromedp.Click(".repair .main"))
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
