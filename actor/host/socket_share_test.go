package host

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/transport/subscription"
)

// Each object in JavaScript asks for its sockets, and most have none.
func TestObjectWithoutSocketsLeavesNoEntry(t *testing.T) {
	inSockets(t, func(w *world, _ *testGateway, _ func() string) {
		w.hooks.do["dismiss"] = dismiss
		w.hooks.publish()
		w.send("other", "Do", "dismiss").want("0")
		id, s := actor.ID{Class: "Probe", Key: "other"}, w.h.open(fakeShard)
		if !s.evictObject(id) {
			t.Fatal("the object stays in memory")
		}
		s.withSockets(id, func(*sockets) { t.Error("the entry stays until the shard moves") })
	})
}

func TestSocketsShareEqualMessages(t *testing.T) {
	type sharer interface {
		Share(context.Context, bool, []byte) error
	}
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.do["share"] = func(ctx context.Context, p *probe) (string, error) {
			all, err := p.s.Sockets(ctx, "")
			for _, text := range []string{"a", "a", "b"} {
				for _, s := range all {
					to := hosting.BackendOf(s).(sharer)
					if err := to.Share(ctx, false, []byte(text)); err != nil {
						return "", err
					}
				}
			}
			return "", err
		}
		w.hooks.publish()
		g.open()
		g.open()
		g.received()
		w.send("k", "Do", "share").want("")
		w.wait()
		if n := len(g.frames[0].Part.Actions); n != 2 {
			t.Errorf("%d actions, want one for each text", n)
		}
		g.want("1 a, 2 a, 1 a, 2 a, 1 b, 2 b")
	})
}

func TestTailHidesTouch(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		n, q := g.open(), tail.Question{Reader: "r", Since: time.Hour}
		a, err := w.h.Tail().Read(t.Context(), &q)
		if err != nil {
			t.Fatal(err)
		}
		for _, touch := range []bool{true, false} {
			w.send("k", subscription.MethodResumed,
				&subscription.Resumed{Subscription: g.g.Number(), Socket: n, Touch: touch}).ok()
		}
		q = tail.Question{Reader: "r", After: a.Last}
		if a, err = w.h.Tail().Read(t.Context(), &q); err != nil || len(a.Records) != 1 {
			t.Errorf("%+v, %v", a, err)
		}
		if got := log(); got != "accept, resumed, resumed" {
			t.Error(got)
		}
	})
}
