package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/rewind"
	"github.com/ringfence/ringfence/transport"
)

// answerClassRewind takes one step of the rewind of a class. The application must allow it for the
// class here, and for each selected object at its owner.
func (a *Admin) answerClassRewind(ctx context.Context, body []byte) ([]byte, error) {
	var q transport.ClassRewindRequest
	if err := decodeJSON(body, &q); err != nil {
		return nil, err
	}
	if err := (actor.ID{Class: q.Class, Key: "any"}).Validate(); err != nil {
		return nil, fmt.Errorf("cannot rewind class %.100q: %w", q.Class, err)
	}
	if strings.Contains(q.Prefix, "\x00") {
		return nil, fmt.Errorf("cannot rewind class %s: no key contains NUL", q.Class)
	}
	if err := checkRewindable(q.Class, "class "+q.Class); err != nil {
		return nil, err
	}
	if err := a.authorize(ctx, actor.ActionRewind, actor.ID{Class: q.Class}); err != nil {
		return nil, err
	}
	if a.cfg.Ring() == nil {
		return nil, errForming
	}
	if err := a.checkUpgraded(); err != nil {
		return nil, fmt.Errorf("cannot rewind class %s: %w", q.Class, err)
	}

	out, err := a.cfg.Rewinds.AnswerClass(ctx, &q)
	if err != nil {
		return nil, err
	}
	return encodeJSON(&out)
}

// AtRewindOwner has the owner of a shard run Rewinds.AnswerShard.
func (a *Admin) AtRewindOwner(ctx context.Context,
	q *rewind.ShardRequest) (out rewind.ShardResponse, _ error) {
	b, err := msgpack.Marshal(q)
	if err == nil {
		b, err = a.answer(ctx, a.operations["rewind.owner"], b)
	}
	if err == nil {
		err = transport.DecodeBody(b, &out)
	}
	return out, err
}

func ofShardRewind(body []byte) (target, error) {
	var q rewind.ShardRequest
	err := transport.DecodeBody(body, &q)
	return target{shard: int(q.Shard)}, err
}

func (a *Admin) rewindShard(ctx context.Context, _ place, body []byte) ([]byte, error) {
	var q rewind.ShardRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	later := context.WithoutCancel(ctx) // the selection outlasts the request
	out, err := a.cfg.Rewinds.AnswerShard(ctx, &q, func(id actor.ID) error {
		return a.authorize(later, actor.ActionRewind, id)
	})
	if err != nil {
		return convertOwnerError(nil, err)
	}
	return msgpack.Marshal(&out)
}
