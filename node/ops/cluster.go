package ops

import (
	"context"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Status returns the state of the cluster.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	return askMsgpack[Status](ctx, c, "status", nil)
}

// Self returns what a node says of itself. Use it with At.
func (c *Client) Self(ctx context.Context) (*NodeStatus, error) {
	return askMsgpack[NodeStatus](ctx, c, "self", nil)
}

// Checkup returns one node's view of the cluster's health. Use it with At.
func (c *Client) Checkup(ctx context.Context) (*Checkup, error) {
	return askJSON[Checkup](ctx, c, "checkup", struct{}{})
}

// Where returns the shard of an object, with its replicas and its owner.
func (c *Client) Where(ctx context.Context, id actor.ID) (*Where, error) {
	return askMsgpack[Where](ctx, c, "where", WhereRequest{Class: id.Class, Key: id.Key})
}

// Ring returns the newest ring that a node knows.
func (c *Client) Ring(ctx context.Context) (*ring.Ring, error) {
	b, err := c.ask(ctx, "ring", func() ([]byte, error) { return nil, nil })
	if err != nil {
		return nil, err
	}
	r, err := ring.Decode(b)
	return r, unreadable("ring", err)
}

// TailWait is how long a node waits for a record before it answers that there is none. It must stay
// below the request timeout of two seconds.
const TailWait = time.Second

// RequestTailAdd brings a tail.Batch from a gateway to a node.
const RequestTailAdd = "tail.add"

// Tail returns the next records of one node. Use it with At.
func (c *Client) Tail(ctx context.Context, q *tail.Question) (*tail.Answer, error) {
	return askJSON[tail.Answer](ctx, c, "tail", q)
}

// Leave makes the node with the given ID leave the cluster. It returns once that has begun. A
// repetition changes nothing, because no other node ever gets the ID.
func (c *Client) Leave(ctx context.Context, node string) error {
	return c.depart(ctx, "leave",
		node)
}

// noticeTime is how long the cluster's leader may take to learn what Status shows at once: that a
// node is dead, and who has its shards now. It is twice control.AliveTime.
const noticeTime = 6 * time.Second

// Remove is Leave for a node that is dead. If the node does not answer, a refusal is final only
// after some seconds. Otherwise Remove would fail just when the diagnosis advises it.
func (c *Client) Remove(ctx context.Context, node string) error {
	ctx, cancel := c.limitTime(ctx)
	defer cancel()
	isRefusal := func(err error) bool { return answered(err) && !Passes(err) }
	err := c.depart(ctx, "remove", node)
	if !isRefusal(err) || !c.isSilent(ctx, node) {
		return err
	}
	end := time.Now().Add(noticeTime)
	for isRefusal(err) && time.Now().Before(end) && sleep.For(ctx, 200*time.Millisecond) == nil {
		err = c.depart(ctx, "remove", node)
	}
	return err
}

// isSilent reports whether a node is known to be a member that does not answer.
func (c *Client) isSilent(ctx context.Context, node string) bool {
	s, err := c.Status(ctx)
	return err == nil && slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool {
		return n.ID == node && (n.State == "dead" || n.State == "suspect")
	})
}

func (c *Client) depart(ctx context.Context, name, node string) error {
	id, err := ring.ParseNodeID(node)
	if err == nil {
		_, err = c.ask(ctx, name, func() ([]byte, error) { return msgpack.Marshal(uint64(id)) })
	}
	return err
}
