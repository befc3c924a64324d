//go:build slow

package console_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// An operator starts a run, follows its steps, and cancels it.
func TestFlowInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	const name, problem = "<b>charge</b>", "<img src=x> status 500"
	var tries atomic.Int32
	order := flow.Define("Order", 1, func(f *flow.Flow, cents int) error {
		if cents == 0 {
			return f.Call("typo", actor.ID{Class: "Counter", Key: "a"}, "Incremnt", 1, nil)
		}
		till := actor.ID{Class: "Counter", Key: "<b>till</b>"}
		f.Undo(func() error { return f.Do("refund", func(context.Context) error { return nil }) })
		if err := f.Do(name, func(context.Context) error {
			if tries.Add(1) <= 2 {
				return errors.New(problem)
			}
			return nil
		}); err != nil {
			return err
		}
		if err := f.Call("credit", till, "Increment", cents, nil); err != nil {
			return err
		}
		f.Undo(func() error { return f.Call("revoke", till, "Increment", -cents, nil) })
		return f.Wait("packed", time.Hour, new(string))
	})
	b, m := startBrowser(t), start(t, 1, "")[0]
	m.stop()
	m.run(t, order)
	select {
	case <-m.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	hidden := `String(document.querySelector(".flow").hidden)`
	b.do(chromedp.Navigate(m.url + "#/object/Order/a"))
	b.await("[name=method]", "Start")
	b.await(".facts", "Stored")
	if b.eval(hidden) != "true" {
		t.Error("an object without a run shows one")
	}
	b.choose("[name=method]", "Start")
	b.do(chromedp.SendKeys(".argument input", "12\r"))
	b.await(".flow", "running at packed", name, "done after 3 attempts",
		"Counter/<b>till</b> Increment", "waits for its event until")
	b.do(chromedp.Click(".flow summary"))
	b.await(".flow details[open]", "2 failed attempts", problem)
	b.picture("flow-running")

	if err := m.Client().Object("Order", "a").Call(t.Context(), "Signal",
		flow.Event{Name: "packed", Value: 17}, nil); err != nil {
		t.Fatal(err)
	}
	b.await(".flow", "does not fit the type string, and was set aside")
	b.choose("[name=method]", "Cancel")
	b.do(chromedp.Click(".call .main"))
	b.await(".flow .state", "failed at packed, after a Cancel")
	b.await(".flow", "canceled: the run was canceled")
	b.await(".flow details[open]", problem)
	b.await(".events", "revoke", "refund")
	got := b.eval(`[...document.querySelectorAll(".flow th")].map(e => e.textContent).join()`)
	if got != name+",credit,packed,Undo,revoke,refund" {
		t.Errorf("the steps are %s", got)
	}
	made := b.eval(`String(document.querySelectorAll("main img, main bdi b").length)`)
	if made != "0" {
		t.Errorf("users' text became %s parts of the page", made)
	}
	b.picture("flow-failed")
	b.scheme("dark")
	b.do(chromedp.EmulateViewport(380, 900))
	if wide := b.eval(`String(document.querySelector("main").scrollWidth > 380)`); wide != "false" {
		t.Error("the page is too wide for a phone")
	}
	b.picture("flow-narrow")

	if err := m.Client().Object("Order", "b").Call(t.Context(), "Start", 0, nil); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate(m.url + "#/object/Order/b"))
	b.await(".flow", `no method "Incremnt"`)
}
