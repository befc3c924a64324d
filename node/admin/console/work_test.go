//go:build slow

package console_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// desk has work that fails, and hostile names for all of it.
type desk struct{ s *actor.State }

const hostileName = "<img src=x>\u202e"

func (d *desk) Open(ctx context.Context) error {
	to := actor.ID{Class: "Desk", Key: hostileName}
	return errors.Join(
		d.s.Schedule(ctx, "summary", actor.Cron("0 8 * * *", "Europe/Berlin"), "Pass", nil),
		d.s.Schedule(ctx, hostileName, actor.At(time.Now()), "Jam", nil),
		d.s.Storage().SetExpiry(ctx, time.Now().AddDate(0, 0, 30)),
		d.s.Storage().SetIndex(ctx, hostileName, int64(9007199254740993), hostileName),
		d.s.Send(ctx, to, "Jam", nil, actor.ReplyTo("Heard", hostileName)),
		d.s.Send(ctx, to, "Pass", nil))
}

func (d *desk) Jam(context.Context) error  { return errors.New("jammed by " + hostileName) }
func (d *desk) Pass(context.Context) error { return nil }

func (d *desk) Heard(ctx context.Context, r actor.Reply) error {
	return d.s.Storage().Put(ctx, "heard", r.Err.App)
}

// An operator sees what waits of an object, and drops the message that holds up another.
func TestWorkInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	m.stop()
	m.run(t, actor.Define("Desk",
		func(_ context.Context, s *actor.State) (*desk, error) { return &desk{s}, nil }))
	select {
	case <-m.Serving():
	case <-time.After(time.Minute):
		t.Fatal("the node does not serve")
	}
	if err := m.Client().Object("Desk", "a").Call(t.Context(), "Open", nil, nil); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate(m.url + "#/object/Desk/a"))
	b.await(".facts", "Expires", "9007199254740993", "<img src=x>")
	b.await(".work .schedules", "Jam", "Failed", "jammed by <img src=x>", "0 8 * * *")
	b.await(".work .messages", "reply to Heard", "Failed", "Waits behind")
	b.await(".events", "schedule <img src=x>")
	propose := func() { // at once: the list is made anew after each try
		b.eval(`document.querySelector(".work .messages button").click(), ""`)
		b.await(".work .offer", "Drop the message", "Heard gets the error")
	}
	propose()
	b.pictures("work")
	b.isText()
	b.do(chromedp.Click(".work .offer button:not(.main)"))
	b.await(".work", "2 waiting, 1 of them failing", "Waits behind")

	b.do(chromedp.EmulateViewport(380, 900))
	propose()
	if wide := b.eval(`String(document.querySelector("main").scrollWidth > 380)`); wide != "false" {
		t.Error("the page is too wide for a phone")
	}
	b.picture("work-narrow")
	b.do(chromedp.Click(".work .offer .main"))
	b.await(".work .note", "was dropped")
	b.await(".storage", "heard", "dropped")
	b.await(".work:not(:has(.messages))", "Schedules")
}
