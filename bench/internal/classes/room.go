package classes

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// room is a class with WebSockets.
type room struct{ s *actor.State }

func (*room) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (*room) Message(context.Context, *actor.Socket, actor.Message) error       { return nil }
func (*room) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }

// Say sends a text to all sockets.
func (r *room) Say(ctx context.Context, text string) error {
	return r.s.Broadcast(ctx, "", actor.Message{Text: text})
}

// Present returns how many sockets there are.
func (r *room) Present(ctx context.Context) (int64, error) {
	all, err := r.s.Sockets(ctx, "")
	return int64(len(all)), err
}
