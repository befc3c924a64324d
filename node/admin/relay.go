package admin

import (
	"context"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
)

// A member behind a broken link is asked for its state through a node that reaches it. Otherwise
// each end of the link would report the other as dead, and its shards as without an owner.

const (
	requestRelay   = "relay"
	requestCheckup = "checkup"
)

type relayed struct {
	Node uint64 `msgpack:"node"`
	Name string `msgpack:"name"`
	Body []byte `msgpack:"body"`
}

// witnessFinder is implemented by Groups that know of broken links.
type witnessFinder interface{ FindWitness(ring.NodeID) ring.NodeID }

var _ witnessFinder = (*replica.Driver)(nil)

func (a *Admin) findWitness(id ring.NodeID) ring.NodeID {
	if f, ok := a.cfg.Groups().(witnessFinder); ok {
		return f.FindWitness(id)
	}
	return 0
}

// askForState sends requestSelf or requestCheckup to a member.
func (a *Admin) askForState(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	via := a.findWitness(id)
	if via == 0 {
		return a.cfg.Peers().Ask(ctx, id, name, body)
	}
	body, err := msgpack.Marshal(relayed{uint64(id), name, body})
	if err != nil {
		return nil, err
	}
	return a.cfg.Peers().Ask(ctx, via, requestRelay, body)
}

func (a *Admin) answerRelay(ctx context.Context, body []byte) ([]byte, error) {
	var q relayed
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	if q.Name != requestSelf && q.Name != requestCheckup {
		return nil, fmt.Errorf("cannot relay the request %.40q: send it to its node", q.Name)
	}
	if a.members() == nil {
		return nil, request.ErrForming
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	return a.cfg.Peers().Ask(ctx, ring.NodeID(q.Node), q.Name, q.Body)
}
