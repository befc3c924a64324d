//go:build slow

package console_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

// An operator sees the holds, resumes one object with a shift, and the rest without.
func TestResumeInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	operator := ops.New(m.Client(), []string{m.cfg.Listen}, time.Minute)
	lines := func(yield func(ops.Line, error) bool) {
		for i := range 4 {
			if !yield(ops.ParseLine(i+1, fmt.Appendf(nil, `{"object":"Map/m%d","storage":`+
				`[{"key":"k","value":1}],"expiry":"2020-01-03T00:00:00Z"}`, i))) {
				return
			}
		}
	}
	saved := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	_, err := operator.Import(t.Context(), lines, ops.ImportOptions{HoldSince: saved})
	if err != nil {
		t.Fatal(err)
	}
	propose := func(want string) {
		b.do(chromedp.Click(".hold > p button"))
		b.await(".hold .offer", want)
	}
	b.do(chromedp.Navigate(m.url + "#/object/Map/m0"))
	b.await(".facts", "Held", "as of")
	propose("deletes 1 object")
	b.do(chromedp.Click(".hold .offer button:last-child"))
	propose("deletes 1 object")
	b.pictures("hold-object")
	b.do(chromedp.Click(".hold .offer .main"))
	b.await(".hold:has(> p[hidden]) .note", "has ended")
	b.await(".facts", "Expires")

	b.do(chromedp.Click(`a[data-page=""]`))
	b.await(".findings.notes", "3 objects", "held")
	propose("deletes 3 objects")
	b.pictures("hold-cluster")
	b.do(chromedp.Click(".hold .offer .main + button"))
	b.await(".hold:has(> p[hidden]) .note", "has ended")
}

func TestCopyIsLeftOutInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, backup := startBrowser(t), t.TempDir()
	m := start(t, 1, "", func(c *node.Config) { c.Backup = backup })[0]
	m.stop()
	m.run(t, flow.Define("Order", 1, func(f *flow.Flow, _ int) error {
		return f.Wait("packed", time.Hour, nil)
	}))
	select {
	case <-m.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	ctx, c := t.Context(), m.Client()
	if err := c.Object("Order", "17").Call(ctx, "Start", 0, nil); err != nil {
		t.Fatal(err)
	}
	point, err := c.Moment(ctx)
	if err == nil {
		_, err = c.Rewind(ctx, "Order", "17", point, &client.RewindOptions{As: "look"})
	}
	if err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate(m.url))
	b.await(".findings.notes", "Order/look is held")
	b.do(chromedp.Click(".hold > p button"))
	b.await(".hold", "Only copies are held", "Order/look")
	b.do(chromedp.Click(".hold .copies a"))
	b.await(".facts", "as a copy from a rewind")

	b.do(chromedp.Navigate(m.url + "#/runs/Order"))
	b.await(".run-list", "2 runs", "running (held copy)")
	b.do(chromedp.Click("[name=cancel]"))
	b.await(".repair .offer", "Cancel Order/17", "Cancel 1 run")
}
