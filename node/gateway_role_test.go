package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/tcp"
)

// TestOnlyGatewaysHoldSockets: an object believes what it hears of sockets, also that one has
// closed, and Authorize is not asked about that. So callers with other certificates are refused at
// once.
func TestOnlyGatewaysHoldSockets(t *testing.T) {
	t.Parallel()
	ca := t.TempDir()
	if err := secure.NewAuthority(ca, "shop", time.Hour); err != nil {
		t.Fatal(err)
	}
	issue := func(role string) string {
		out := t.TempDir()
		id := secure.Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
		if err := secure.Issue(ca, out, id, time.Hour); err != nil {
			t.Fatal(err)
		}
		return out
	}
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS = issue(tcp.RoleNode)
	n := launch(t, cfg, actor.Define("Door",
		func(context.Context, *actor.State) (door, error) { return door{}, nil }))
	waitServing(t, n)
	for role, may := range map[string]bool{tcp.RoleGateway: true, tcp.RoleClient: false,
		tcp.RoleAdmin: false} {
		c, err := client.Dial(t.Context(), []string{n.Addr()}, &client.Options{TLS: issue(role)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		id := actor.ID{Class: "Door", Key: role}
		s, err := gateway.New(c).Open(t.Context(), id, subscription.Open{Path: "/"},
			func(*subscription.Action) {})
		if (err == nil) != may || !may && !errors.Is(err, actor.ErrForbidden) {
			t.Errorf("%s opens a WebSocket: %v", role, err)
		}
		if err == nil {
			s.Closed(1000, "")
		}
		err = c.Object(id.Class, id.Key).Call(t.Context(), subscription.MethodClosed,
			&subscription.Closed{Subscription: 7, Socket: 1}, nil)
		if errors.Is(err, actor.ErrForbidden) == may {
			t.Errorf("%s reports the end of a WebSocket: %v", role, err)
		}
	}
}
