package admin

import (
	"context"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// TailWait is how long a node waits for a record before it answers that there is none. It must stay
// below the request timeout of two seconds.
const TailWait = ops.TailWait

// readTail reads the records of this node, if the application allows it.
func (a *Admin) readTail(ctx context.Context, q *tail.Question) (*tail.Answer, error) {
	if err := a.authorizeTail(ctx, q.Filter.Objects); err != nil {
		return nil, err
	}
	return a.cfg.Host.Tail().Read(ctx, q)
}

// answerTail answers with the records of this node alone. A reader asks each node, so it notices
// when one is missing.
func (a *Admin) answerTail(ctx context.Context, body []byte) ([]byte, error) {
	var q tail.Question
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	q.Wait = min(q.Wait, TailWait)
	answer, err := a.readTail(ctx, &q)
	if err != nil {
		return nil, err
	}
	return encodeJSON(answer)
}

// askTail reads the records of any member.
func (a *Admin) askTail(ctx context.Context, id ring.NodeID,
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
