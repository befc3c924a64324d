package shapes

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

func zero[T any](context.Context, *actor.State) (t T, _ error) { return t, nil }

// Text is another name of a type in a handler's signature.
type Text = actor.Message

// Room handles sockets. Only Count is callable.
type Room struct{}

func (*Room) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }
func (*Room) Message(context.Context, *actor.Socket, Text) error                { return nil }
func (*Room) Closed(context.Context, *actor.Socket, actor.CloseReason) error    { return nil }
func (*Room) Resumed(context.Context, *actor.Socket) error                      { return nil }
func (*Room) Count(context.Context) (int, error)                                { return 0, nil }

// Hall gets its handlers by embedding. Its Resumed has another shape, so it is callable.
type Hall struct{ *Room }

func (Hall) Resumed(context.Context) (bool, error) { return false, nil }

// Door handles no sockets, so the names of the handlers are free.
type Door struct{}

func (*Door) Accept(context.Context, string) error  { return nil }
func (*Door) Message(context.Context, string) error { return nil }
func (*Door) Closed(context.Context) (bool, error)  { return false, nil }

// Tape has Resumed alone, which makes it no handler.
type Tape struct{}

func (*Tape) Resumed(context.Context, *actor.Socket) error { return nil }

// Porch has one handler of the wrong shape, so the others are errors too.
type Porch struct{ *Room }

func (Porch) Message(context.Context, *actor.Socket, *actor.Message) error { return nil }

// Lobby is a class by an interface that handles sockets.
type Lobby interface {
	actor.SocketHandler
	Count(context.Context) (int, error)
}
