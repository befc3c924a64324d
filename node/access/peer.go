package access

import (
	"context"

	"github.com/ringfence/ringfence/transport/tcp"
)

// Peer is the sender of a request, known by a certificate or a token. Unlike actor.Caller, it
// is never a claim, and is not forwarded. It is zero for a request of this process.
type Peer struct {
	tcp.Principal        // zero without TLS
	Addr          string // where the request has come from
	IsMember      bool   // another node has sent it
}

type peerKey struct{}

// WithPeer returns the context of a request from p.
func WithPeer(ctx context.Context, p Peer) context.Context {
	return context.WithValue(ctx, peerKey{}, p)
}

// FindPeer returns the sender of the request of ctx.
func FindPeer(ctx context.Context) Peer {
	p, _ := ctx.Value(peerKey{}).(Peer)
	return p
}
