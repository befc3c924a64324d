package hosting

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// SocketBackend is the implementation behind an [actor.Socket]. The Socket has checked the limits.
type SocketBackend interface {
	ID() string
	// Storage returns the storage of the socket's activation.
	Storage() *actor.Storage
	// State returns the tags and the encoded attachment, which is nil if there is none.
	State() (tags []string, attachment []byte)
	// Keep replaces both.
	Keep(ctx context.Context, tags []string, attachment []byte) error
	Send(ctx context.Context, m actor.Message) error
	Close(ctx context.Context, code int, text string) error
}

// NewSocket returns the Socket that a class sees.
func NewSocket(b SocketBackend) *actor.Socket {
	s := new(actor.Socket)
	*private.Open(s) = b
	return s
}

// BackendOf returns what NewSocket was given. Its methods check no limits.
func BackendOf(s *actor.Socket) SocketBackend { return private.Get(s) }

// Refusal returns the status and text of an error made by [actor.Refuse].
func Refusal(err error) (status int, text string, ok bool) {
	if r, ok := errors.AsType[*private.Refusal](err); ok {
		return r.Status, r.Text, true
	}
	return 0, "", false
}
