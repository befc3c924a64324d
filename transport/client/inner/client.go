package inner

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Client is a client as Ringfence's own packages see it.
type Client interface {
	// SetRing makes r the client's ring, unless the client has this one or a newer one. It is for a
	// node, which learns about rings in other ways.
	SetRing(r *ring.Ring) error
	// Relayed reports whether the client reaches some member only through a seed. What else answers
	// at that member's address then says nothing about the cluster's network.
	Relayed() bool

	// CallValidJSON is Client.CallJSON for an argument that saved.ReadJSON has returned. Checking
	// that again would take a sixth of the time of a large call.
	CallValidJSON(ctx context.Context, id actor.ID, method string, arg []byte,
		opts []actor.CallOption) ([]byte, error)

	// Owner returns the probable owner of an object for turn 0, and the other candidates for higher
	// turns. It returns 0 if the client knows no node.
	Owner(id actor.ID, turn int) ring.NodeID
	// DialSockets connects to a node for WebSocket subscriptions. Closing the client also closes
	// the connection.
	DialSockets(ctx context.Context, node ring.NodeID, h tcp.Handler) (*tcp.Conn, error)
	// Reach counts the members of the ring, and those that accept a new connection. The error is
	// that of one that does not. Open connections prove nothing: they outlive an expired
	// certificate.
	Reach(ctx context.Context) (reached, members int, err error)
}

// ClientSlot stores a Client in the client.Client that embeds it.
type ClientSlot struct{ stored Client }

// NewClientSlot returns a slot that holds c.
func NewClientSlot(c Client) ClientSlot { return ClientSlot{c} }

func (s *ClientSlot) client() Client { return s.stored }

// Of returns the Client within a *client.Client.
func Of(c interface{ client() Client }) Client { return c.client() }
