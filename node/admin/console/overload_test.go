//go:build slow

package console_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// till serves five events a second.
type till struct{ s *actor.State }

func (*till) Pay(context.Context) error {
	time.Sleep(200 * time.Millisecond)
	return nil
}

func (t *till) Flood(ctx context.Context, to string) (err error) {
	for i := 0; i < 3000 && err == nil; i++ {
		err = t.s.Send(ctx, actor.ID{Class: "Till", Key: to}, "Pay", nil)
	}
	return err
}

// An operator follows the findings to a hot object, and to the sender of a backlog.
func TestOverloadInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	b, m := startBrowser(t), start(t, 1, "")[0]
	m.stop()
	m.run(t, actor.Define("Till",
		func(_ context.Context, s *actor.State) (*till, error) { return &till{s}, nil }))
	<-m.Serving()
	if err := m.Client().Object("Till", "shop").Call(t.Context(), "Flood", "bank", nil); err != nil {
		t.Fatal(err)
	}
	var callers sync.WaitGroup
	t.Cleanup(callers.Wait)
	callers.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-tick {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				_ = m.Client().Object("Till", odd).Call(ctx, "Pay", nil, nil) // most are refused
			})
		}
	})
	b.do(chromedp.EmulateViewport(1280, 720), chromedp.Navigate(m.url))
	b.await(".problems", "Till/"+oddShown, "overloaded", "its method Pay takes")
	b.await(".problems", "Messages of class Till", "from Till/shop to Till/bank")
	b.isText()
	b.pictures("overload")
	// Each click comes at once, because the list is made anew when its figures change.
	b.eval(`document.querySelector(".problems a[href*=img]").click(), ""`)
	b.await("h1", "Till / "+oddShown)
	b.await(".events", "Pay", "overloaded")
	b.do(chromedp.Click(`a[data-page=""]`))
	b.await(".problems", "Till/shop")
	b.eval(`document.querySelector(".problems a[href$=shop]").click(), ""`)
	b.await("h1", "Till / shop")
	b.await("main", "Till/bank", "Pay")
}
