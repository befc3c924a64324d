package host

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/subscription"
)

// An event waits for a gateway that is more than MaxUnseen behind, but only one, and not for long.
func TestEventWaitsForGatewayBehind(t *testing.T) {
	inSockets(t, func(w *world, g *testGateway, _ func() string) {
		w.hooks.do["say"] = func(ctx context.Context, p *probe) (string, error) {
			return "", p.s.Broadcast(ctx, "", text("hello"))
		}
		w.hooks.publish()
		id, number := actor.ID{Class: "Probe", Key: "k"}, g.g.Number()
		fallBehind := func() {
			w.h.open(fakeShard).withSockets(id, func(o *sockets) {
				send(o.Emit(number, []subscription.Action{{Kind: subscription.SendBinary,
					Data: make([]byte, subscription.MaxUnseen)}}))
			})
		}
		g.open()
		fallBehind()
		say := w.send("k", "Do", "say")
		say.held()
		g.read()
		w.h.Seen(fakeShard, id, number, g.g.Confirm())
		say.ok()
		g.want("1 hello")

		fallBehind()
		say = w.send("k", "Do", "say")
		g.alive(5 * time.Second)
		say.ok()
		if g.read() == nil {
			t.Error("the gateway is not told of its loss")
		}
		w.send("k", "Do", "say").ok()
	})
}
