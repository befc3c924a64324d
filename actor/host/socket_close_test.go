package host

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// dismiss closes all sockets of the object.
func dismiss(ctx context.Context, p *probe) (string, error) {
	all, err := p.s.Sockets(ctx, "")
	for _, s := range all {
		if err := s.Close(ctx, 4003, ""); err != nil {
			return "", err
		}
	}
	return string(rune('0' + len(all))), err
}

// Events that cross the object's close succeed, so that no gateway repeats them, but do not run.
func TestOnlyClosedRunsAfterClose(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		w.hooks.do["dismiss"] = dismiss
		w.hooks.publish()
		a := g.open()
		w.send("k", "Do", "dismiss").want("1")
		g.message(a, "x").ok()
		w.send("k", subscription.MethodResumed,
			&subscription.Resumed{Subscription: g.g.Number(), Socket: a}).ok()
		g.want("1 closed 4003")
		g.close(a, 4003).ok()
		if got := log(); got != "accept, closed 4003" {
			t.Error(got)
		}
	})
}

func TestClosedSocketStaysClosedAtNextOwner(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, log func() string) {
		w.hooks.do["dismiss"] = dismiss
		w.hooks.publish()
		a := g.open()
		w.send("k", "Do", "dismiss").want("1")
		w.crashTo(true)
		g.read()
		g.subscribe()
		g.message(a, "x").fails(actor.ErrNotOwner, actor.DidNotRun)
		w.send("k", "Do", "dismiss").want("0")
		g.close(a, 4003).ok()
		if got := log(); got != "accept, closed 4003" {
			t.Error(got)
		}
	})
}
