package admin

import (
	"context"
	"errors"
	"fmt"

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
	if ref.Number, err = post.ParseNumber(q.Message); err != nil {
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

func (a *Admin) drop(_ context.Context, at place, body []byte) ([]byte, error) {
	q, ref, err := dropRequest(body)
	if err != nil {
		return nil, err
	}
	r, _, owned := a.cfg.Host.Stored(at.shard)
	if !owned {
		return nil, errElsewhere
	}
	m, found, err := readMessage(r, ref)
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return nil, errElsewhere
	} else if err != nil {
		return nil, err
	}
	if found && !q.DryRun {
		var failed *actor.Error
		if found, failed = a.cfg.Work.DropMessage(at.shard, ref); failed != nil {
			return nil, refusal(failed)
		}
	}
	if !found {
		return nil, transport.Refuse(transport.CodeGone, "cannot drop the message %s of %v: no "+
			"such message waits; it may be delivered or dropped already, and inspect shows "+
			"those that wait", ref.Number, ref.From)
	}
	return encodeJSON(&ops.Dropped{Object: ref.From.String(), Message: ref.Number.String(),
		To: m.To.String(), Method: m.Method, ReplyTo: m.ReplyTo})
}
