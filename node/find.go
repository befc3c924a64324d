package node

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/internal/frontend"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// answerFind answers index.RequestFind.
func (n *Node) answerFind(ctx context.Context, body []byte) ([]byte, error) {
	var q index.Request
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	if q.Anonymous { // only the body can name this user
		err := access.CheckClaim(access.FindPeer(ctx).Principal, new(transport.Principal))
		if err != nil {
			return nil, transport.Refuse(transport.CodeForbidden, "%v", err)
		}
	}
	err := n.operators.CheckClass(ctx, q.Class)
	if transport.CodeOf(err) == transport.CodeForbidden {
		return actor.Marshal(new(index.Refuse(index.Refusal(actor.CodeForbidden, "%v", err))))
	} else if err != nil {
		return nil, err
	}

	role := frontend.PeerRole(ctx)
	trusted := role == "" || role == tcp.RoleNode
	if !trusted {
		q.Via = "" // no object asks, whatever the sender says
	}
	q.FromGateway = role == tcp.RoleGateway
	if q.Anonymous && hosting.CallerOf(ctx) == nil {
		ctx = actor.WithCaller(ctx, actor.Principal{})
	}
	a, relayed := n.overlay.Find(ctx, &q, n.engine.Identity().Shards)
	if !relayed {
		a = n.host.Find(ctx, &q, !trusted && !q.FromGateway)
	}
	return actor.Marshal(&a)
}
