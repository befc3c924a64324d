package day

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// Read returns the events of all nodes and gateways.
func Read(ctx context.Context, s ops.Sender, q Query) (*Sum, error) {
	return read(ctx, s, &readRequest{Query: q})
}

// ReadLatest returns the latest visits of a Worker, at all nodes and gateways.
func ReadLatest(ctx context.Context, s ops.Sender, worker string) (*Sum, error) {
	return read(ctx, s, &readRequest{Query: Query{Worker: worker, Step: 1}, Latest: true})
}

func read(ctx context.Context, s ops.Sender, q *readRequest) (sum *Sum, _ error) {
	body, _ := actor.Marshal(q) // it has no value that could fail
	b, err := s.Request(ctx, "", q.name(), body)
	if err == nil {
		sum, err = decode[Sum](b)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the counts of Workers: %w", err)
	}
	return sum, nil
}

// Node is what Keeper.Read needs of its node.
type Node interface {
	ID() ring.NodeID
	Ring() *ring.Ring // nil before the first
	Ask(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)
}

// membersTime leaves time for the response within transport.MinAttemptTimeout.
const membersTime = 1500 * time.Millisecond

// Read answers RequestRead, RequestWeek and RequestLatest.
func (k *Keeper) Read(ctx context.Context, n Node, name string, body []byte) ([]byte, error) {
	q, err := decode[readRequest](body)
	// The sender's rights were checked for name, so the body must not ask for something else.
	if err != nil || q.Query.Step < 1 || q.name() != name {
		return nil, transport.Refuse(transport.CodeOther, "cannot read the request %q", name)
	}
	if n.Ring() == nil {
		return nil, errClosed
	}
	if !q.Alone {
		return actor.Marshal(k.askMembers(ctx, n, *q))
	}
	own, err := k.list(q)
	if err != nil {
		return nil, err
	}
	return actor.Marshal(own)
}

func (k *Keeper) askMembers(ctx context.Context, n Node, q readRequest) *Sum {
	ctx, cancel := context.WithTimeout(ctx, membersTime)
	defer cancel()
	q.Alone = true
	body, _ := actor.Marshal(&q)
	ask := func(id ring.NodeID) (*Sum, error) {
		if id == n.ID() {
			return k.list(&q)
		}
		b, err := n.Ask(ctx, id, q.name(), body)
		if err != nil {
			return nil, err
		}
		return decode[Sum](b)
	}
	members := n.Ring().Members()
	shares := make(chan *Sum, len(members))
	for _, m := range members {
		go func() {
			share, err := ask(m.ID)
			if err != nil {
				share = &Sum{Silent: []string{m.ID.String()}}
			}
			shares <- share
		}()
	}
	rows, silent := sums{}, []string{}
	var visits []traffic.Visit
	for range members {
		share := <-shares
		for _, r := range share.Rows {
			rows.add(r)
		}
		silent = append(silent, share.Silent...)
		visits = append(visits, share.Visits...)
	}
	slices.Sort(silent)
	return &Sum{rows.sorted(), silent, selectNewest(visits)}
}
