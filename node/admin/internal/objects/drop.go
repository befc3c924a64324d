package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

func dropRequest(body []byte) (q ops.DropRequest, ref post.Ref, err error) {
	if err := decodeJSON(body, &q); err != nil {
		return q, ref, err
	}
	if ref.From, err = actor.ParseID(q.Object); err != nil {
		return q, ref, err
	}
	if q.To != "" {
		if _, err = actor.ParseID(q.To); err == nil && q.Message != "" {
			err = errors.New(`cannot drop messages: want "message" or "to", not both`)
		}
	} else if ref.Number, err = post.ParseNumber(q.Message); err != nil {
		err = fmt.Errorf("cannot drop a message of %v: %w", ref.From, err)
	}
	return q, ref, err
}

// ofDrop is the target function of "drop". It allows neither a copy nor a view.
func ofDrop(body []byte) (target, error) {
	_, ref, err := dropRequest(body)
	return target{object: ref.From,
		access: []actor.Access{{Object: ref.From, Action: actor.ActionDrop}}}, err
}

func (s *Service) drop(_ context.Context, at place, body []byte) ([]byte, error) {
	q, ref, err := dropRequest(body)
	if err != nil {
		return nil, err
	}
	r, _, owned := s.cfg.Host.Stored(at.shard)
	if !owned {
		return nil, errElsewhere
	}
	if q.To != "" {
		return s.dropTo(at, r, ref.From, q)
	}
	m, found, err := readMessage(r, ref)
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return nil, errElsewhere
	} else if err != nil {
		return nil, err
	}
	if found && !q.DryRun {
		n, failed := s.cfg.Work.DropMessages(at.shard, []post.Ref{ref})
		if failed != nil {
			return nil, refusal(failed)
		}
		found = n > 0
	}
	if !found {
		return nil, transport.Refuse(transport.CodeGone, "cannot drop the message %s of %v: no "+
			"such message waits; it may be delivered or dropped already, and inspect shows "+
			"those that wait", ref.Number, ref.From)
	}
	return encodeJSON(&ops.Dropped{Object: ref.From.String(), Message: ref.Number.String(),
		To: m.To.String(), Method: m.Method, ReplyTo: m.ReplyTo})
}

// dropMost keeps the batch of one request small, also with a reply for each message.
const dropMost = 250

// dropTo drops the newest messages to one receiver. The oldest holds the others up. If it went
// first, those that the next request is to drop would leave.
func (s *Service) dropTo(at place, r shard.Reader, from actor.ID,
	q ops.DropRequest) ([]byte, error) {
	heads, err := post.Heads(r, from)
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return nil, errElsewhere
	} else if err != nil {
		return nil, err
	}
	heads = slices.DeleteFunc(heads, func(h post.Head) bool { return h.To.String() != q.To })
	out := ops.DroppedAll{Object: from.String(), To: q.To, Left: len(heads)}
	if q.DryRun {
		return encodeJSON(&out)
	}
	var refs []post.Ref
	out.Left = max(len(heads)-dropMost, 0)
	for _, h := range heads[out.Left:] {
		refs = append(refs, h.Ref)
	}
	var failed *actor.Error
	if out.Dropped, failed = s.cfg.Work.DropMessages(at.shard, refs); failed != nil {
		return nil, refusal(failed)
	}
	return encodeJSON(&out)
}
