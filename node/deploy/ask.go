package deploy

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Sender sends a named request to the node with an ID, or to any node if that is empty. A
// *client.Client is one. Any node takes every request, so a Sender may choose another.
type Sender = ops.Sender

const askTime = 30 * time.Second // of all attempts of a request

// asker sends requests. It is safe for concurrent use.
type asker struct {
	sender Sender
	// node has answered last. A request that names its node keeps its connection.
	node atomic.Pointer[string]
}

// ask repeats a request while its failures may pass.
func (a *asker) ask(ctx context.Context, name string, q *request) (r *response, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	anyNode := func() []string { return []string{""} } // only the Sender knows the nodes
	err = transport.Retry(ctx, anyNode, func(ctx context.Context, _ string) (err error) {
		r, err = a.once(ctx, name, q)
		return err
	})
	if err != nil && transport.Transient(err) && errors.Is(ctx.Err(), context.Canceled) {
		return nil, context.Cause(ctx)
	}
	return r, err
}

func (a *asker) once(ctx context.Context, name string, q *request) (*response, error) {
	sent := *q
	sent.previousRequest = requestForPrevious
	body, err := actor.Marshal(&sent)
	if err != nil {
		return nil, transport.Refuse(transport.CodeOther, "cannot encode the request: %v", err)
	}
	to := ""
	if node := a.node.Load(); node != nil {
		var cancel context.CancelFunc // a silent node must not use up the time of the others
		ctx, cancel = context.WithTimeout(ctx, transport.AttemptTimeout(ctx)+time.Second)
		defer cancel()
		to = *node
	}
	b, err := a.sender.Request(ctx, to, name, body)
	if err != nil {
		a.node.Store(nil)
		if refusal, ok := transport.Answer(err); ok {
			return nil, refusal // once, and not for each node that has said it
		}
		return nil, err
	}
	r, err := decode[response](b)
	if err != nil {
		return nil, transport.Refuse(transport.CodeOther, "cannot read the response: %v", err)
	}
	a.node.Store(&r.Node)
	return r, nil
}
