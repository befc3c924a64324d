//go:build slow

package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type bill struct {
	s    *actor.State
	isUp *atomic.Bool
}

func (b *bill) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	if !b.isUp.Load() {
		return errors.New("still down")
	}
	return b.s.Storage().Put(ctx, "paid", true)
}

// An operator follows the finding, runs a failed alarm until it succeeds, and discards another.
func TestFailedAlarmsInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	var isUp atomic.Bool
	b, m := startBrowser(t), start(t, 1, "")[0]
	m.stop()
	m.run(t, actor.Define("Bill",
		func(_ context.Context, s *actor.State) (*bill, error) { return &bill{s, &isUp}, nil }))
	select {
	case <-m.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	for _, object := range []string{"Bill/a", "Bill/b"} {
		line, _ := json.Marshal(ops.Exported{Object: object, Alarm: &ops.Alarm{At: time.Now(),
			Failures: 6, FailedAt: time.Now(), Error: "refused by " + hostileName}})
		q := ops.ChangeRequest{Object: object, Line: line}
		if err := ops.At(m.Client(), m.Addr()).Change(t.Context(), q); err != nil {
			t.Fatal(err)
		}
	}

	b.do(chromedp.Navigate(m.url))
	b.await(".findings.problems", "2 alarms of class Bill", "refused by <img src=x>")
	b.picture("alarm-finding")
	b.do(chromedp.Click(".findings.problems a"))
	b.await(".failed-alarm", "was set aside", "refused by <img src=x>")
	b.isText()
	b.do(chromedp.Click(".failed-alarm .run"))
	b.await(".failed-alarm", "was started", "still down")
	isUp.Store(true)
	b.do(chromedp.Click(".failed-alarm .run"))
	b.await(".storage", "paid")
	b.await(".failed-alarm:not(:has(h2))", "was started")

	b.do(chromedp.Navigate(m.url + "#/objects/Bill"))
	b.await("main", "failed, set aside")
	b.do(chromedp.Navigate(m.url + "#/object/Bill/b"))
	b.do(chromedp.Click(".failed-alarm .discard"))
	b.await(".failed-alarm .offer", "cannot be undone")
	b.pictures("alarm")
	b.do(chromedp.Click(".failed-alarm .offer button:not(.main)"))
	b.do(chromedp.Click(".failed-alarm .discard"))
	b.do(chromedp.Click(".failed-alarm .offer .main"))
	b.await(".failed-alarm:not(:has(h2))", "was discarded")
}
