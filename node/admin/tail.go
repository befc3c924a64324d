package admin

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// TailWait is how long a node waits for a record before it answers that there is none. It must stay
// below the request timeout of two seconds.
const TailWait = ops.TailWait

// readTail reads the records of this node, if the application allows it.
func (a *Admin) readTail(ctx context.Context, q *tail.Question) (*tail.Answer, error) {
	objects, err := a.expandTail(ctx, q.Filter.Objects)
	if err != nil {
		return nil, err
	}
	expanded := *q
	expanded.Filter.Objects = objects
	return a.cfg.Host.Tail().Read(ctx, &expanded)
}

// expandTail authorizes the objects of a filter, and adds the classes of the Workers among them. It
// leaves out the classes that the application refuses: the right to tail a Worker's requests does
// not include its objects.
func (a *Admin) expandTail(ctx context.Context, objects []string) ([]string, error) {
	if err := a.authorizeTail(ctx, objects); err != nil {
		return nil, err
	}
	all := slices.Clip(objects)
	for _, name := range objects {
		for _, class := range a.cfg.Host.Tail().ListClasses(name) {
			if a.authorizeTail(ctx, []string{class}) == nil {
				all = append(all, class)
			}
		}
	}
	return all, nil
}

// answerTailAdd takes the records of a gateway.
func (a *Admin) answerTailAdd(ctx context.Context, body []byte) ([]byte, error) {
	var b tail.Batch
	if err := json.Unmarshal(body, &b); err != nil { // a newer gateway may send more fields
		return nil, transport.Refuse(transport.CodeOther, "cannot read the records: %v", err)
	}
	b.Wait = min(b.Wait, TailWait)
	return encodeJSON(a.cfg.Host.Tail().Receive(ctx, &b))
}

// answerTail answers with the records of this node alone. A reader asks each node, so it notices
// when one is missing.
func (a *Admin) answerTail(ctx context.Context, body []byte) ([]byte, error) {
	var q tail.Question
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	q.Wait = min(q.Wait, TailWait)
	answer, err := a.limitTail(ctx, q,
		func(q *tail.Question) (*tail.Answer, error) { return a.readTail(ctx, q) })
	if err != nil {
		return nil, err
	}
	return encodeJSON(answer)
}

// admitTail checks a tail over HTTP before it begins.
func (a *Admin) admitTail(ctx context.Context, objects []string) error {
	if err := checkRight(ctx, "tail", access.Request("tail")); err != nil {
		return err
	}
	objects, _, err := a.cfg.Guard.LimitTail(ctx, objects)
	if err != nil {
		return err
	}
	return a.authorizeTail(ctx, objects)
}

// askTail reads the records of any member.
func (a *Admin) askTail(ctx context.Context, id ring.NodeID,
	q *tail.Question) (*tail.Answer, error) {
	return a.limitTail(ctx, *q,
		func(q *tail.Question) (*tail.Answer, error) { return a.askMemberTail(ctx, id, q) })
}

func (a *Admin) askMemberTail(ctx context.Context, id ring.NodeID,
	q *tail.Question) (*tail.Answer, error) {
	if id == a.cfg.Node {
		return a.readTail(ctx, q)
	}
	body, err := jsonbody.Encode(q)
	if err != nil {
		return nil, err
	}
	b, err := a.cfg.Peers().Ask(ctx, id, "tail", body)
	if err != nil {
		return nil, err
	}
	answer := new(tail.Answer)
	return answer, jsonbody.Decode(b, answer)
}
