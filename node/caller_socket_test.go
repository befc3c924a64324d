package node

import (
	"context"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

// door answers each message with the name of who sent it.
type door struct{}

func (door) Accept(ctx context.Context, s *actor.Socket, q *actor.SocketRequest) error {
	return s.Send(ctx, actor.Message{Text: "hello " + q.Caller.Name})
}

func (door) Message(ctx context.Context, s *actor.Socket, _ actor.Message) error {
	return s.Send(ctx, actor.Message{Text: actor.Caller(ctx).Name})
}

func (door) Closed(context.Context, *actor.Socket, actor.CloseReason) error { return nil }

// TestCallerOfSocket: a message of a WebSocket has the caller who opened it, also for Authorize.
func TestCallerOfSocket(t *testing.T) {
	t.Parallel()
	cfg := quietConfig(t, t.TempDir())
	cfg.Authorize = func(_ context.Context, a actor.Access) error {
		if a.Caller.Name != "anna" {
			return actor.ErrForbidden
		}
		return nil
	}
	n := launch(t, cfg, actor.Define("Door",
		func(context.Context, *actor.State) (door, error) { return door{}, nil }))
	waitServing(t, n)
	c, err := client.Dial(t.Context(), []string{n.Addr()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	g := gateway.New(c)
	got := make(chan string, 10)
	open := func(name string) (*gateway.Socket, error) {
		ctx := actor.WithCaller(t.Context(), actor.Principal{Role: "user", Name: name})
		return g.Open(ctx, actor.ID{Class: "Door", Key: "a"}, subscription.Open{Path: "/"},
			func(a *subscription.Action) { got <- string(a.Data) })
	}
	s, err := open("anna")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Closed(1000, "")
	if code, text := s.Message(false, []byte("who am I?")); code != 0 {
		t.Errorf("the message is refused: %d %s", code, text)
	}
	for _, want := range []string{"hello anna", "anna"} {
		select {
		case text := <-got:
			if text != want {
				t.Errorf("got %q, want %q", text, want)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("no %q", want)
		}
	}
	if _, err := open("ben"); err == nil {
		t.Error("a socket that Authorize refuses is open")
	}
}
