package request

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Handler answers one kind of request.
type Handler = func(ctx context.Context, body []byte) ([]byte, error)

// ErrForming refuses a request that arrives before the node belongs to a cluster.
var ErrForming = errors.New("the cluster is forming: this node has no ring yet")

// CheckShard returns an error unless the ring, which may be nil, contains shard s.
func CheckShard(r *ring.Ring, s int) error {
	if r == nil {
		return ErrForming
	}
	if s < 0 || s >= r.Shards() {
		return fmt.Errorf("there is no shard %d: the cluster has %d", s, r.Shards())
	}
	return nil
}

// CheckRight refuses a request over HTTP that the sender's role does not allow. Package frontend
// does that for all others.
func CheckRight(ctx context.Context, name string, right access.Right) error {
	if role := access.FindPeer(ctx).Role; !right.Allows(role) {
		return transport.Refuse(transport.CodeForbidden, "cannot use %s with the role %s: it "+
			"takes one of the roles %s", name, role, strings.Join(right.Roles(), ", "))
	}
	return nil
}

// OverHTTP adapts a handler to the HTTP port. It checks the sender's right first, and tells the
// sender to try again while the cluster is forming.
func OverHTTP(name string, right access.Right, h Handler) Handler {
	return func(ctx context.Context, body []byte) ([]byte, error) {
		if err := CheckRight(ctx, name, right); err != nil {
			return nil, err
		}

		b, err := h(ctx, body)
		if errors.Is(err, ErrForming) {
			return nil, transport.Refuse(transport.CodeBusy, "%v", err)
		}
		return b, err
	}
}
