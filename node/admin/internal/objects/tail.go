package objects

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin/internal/jsonbody"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// readTail reads the records of this node, if the application allows it.
func (s *Service) readTail(ctx context.Context, q *tail.Question) (*tail.Answer, error) {
	objects, err := s.expandTail(ctx, q.Filter.Objects)
	if err != nil {
		return nil, err
	}
	expanded := *q
	expanded.Filter.Objects = objects
	return s.cfg.Host.Tail().Read(ctx, &expanded)
}

// expandTail authorizes the objects of a filter, and adds the classes of the Workers among them. It
// leaves out the classes that the application refuses: the right to tail a Worker's requests does
// not include its objects.
func (s *Service) expandTail(ctx context.Context, objects []string) ([]string, error) {
	if err := s.authorizeTail(ctx, objects); err != nil {
		return nil, err
	}
	all := slices.Clip(objects)
	for _, name := range objects {
		for _, class := range s.cfg.Host.Tail().ListClasses(name) {
			if s.authorizeTail(ctx, []string{class}) == nil {
				all = append(all, class)
			}
		}
	}
	return all, nil
}

// answerTailAdd takes the records of a gateway.
func (s *Service) answerTailAdd(ctx context.Context, body []byte) ([]byte, error) {
	var b tail.Batch
	if err := json.Unmarshal(body, &b); err != nil { // a newer gateway may send more fields
		return nil, transport.Refuse(transport.CodeOther, "cannot read the records: %v", err)
	}
	b.Wait = min(b.Wait, ops.TailWait)
	return encodeJSON(s.cfg.Host.Tail().Receive(ctx, &b))
}

// answerTail answers with the records of this node alone. A reader asks each node, so it notices
// when one is missing.
func (s *Service) answerTail(ctx context.Context, body []byte) ([]byte, error) {
	var q tail.Question
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	q.Wait = min(q.Wait, ops.TailWait)
	answer, err := s.limitTail(ctx, q,
		func(q *tail.Question) (*tail.Answer, error) { return s.readTail(ctx, q) })
	if err != nil {
		return nil, err
	}
	return encodeJSON(answer)
}

// AdmitTail checks a tail over HTTP before it begins.
func (s *Service) AdmitTail(ctx context.Context, objects []string) error {
	if err := request.CheckRight(ctx, "tail", access.Request("tail")); err != nil {
		return err
	}
	objects, _, err := s.cfg.Guard.LimitTail(ctx, objects)
	if err != nil {
		return err
	}
	return s.authorizeTail(ctx, objects)
}

// AskTail reads the records of any member.
func (s *Service) AskTail(ctx context.Context, id ring.NodeID,
	q *tail.Question) (*tail.Answer, error) {
	return s.limitTail(ctx, *q,
		func(q *tail.Question) (*tail.Answer, error) { return s.askMemberTail(ctx, id, q) })
}

func (s *Service) askMemberTail(ctx context.Context, id ring.NodeID,
	q *tail.Question) (*tail.Answer, error) {
	if id == s.cfg.Node {
		return s.readTail(ctx, q)
	}
	body, err := jsonbody.Encode(q)
	if err != nil {
		return nil, err
	}
	b, err := s.cfg.Peers().Ask(ctx, id, "tail", body)
	if err != nil {
		return nil, err
	}
	answer := new(tail.Answer)
	return answer, jsonbody.Decode(b, answer)
}
