package objects

import (
	"context"
	"fmt"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/internal/rewind"
	"github.com/ringfence/ringfence/transport"
)

// answerClassRewind takes one step of the rewind of a class. The application must allow it for the
// class here, and for each selected object at its owner.
func (s *Service) answerClassRewind(ctx context.Context, body []byte) ([]byte, error) {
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
	if err := s.authorize(ctx, actor.ActionRewind, actor.ID{Class: q.Class}); err != nil {
		return nil, err
	}
	if s.cfg.Ring() == nil {
		return nil, request.ErrForming
	}
	if err := s.checkUpgraded(); err != nil {
		return nil, fmt.Errorf("cannot rewind class %s: %w", q.Class, err)
	}

	out, err := s.cfg.Rewinds.AnswerClass(ctx, &q)
	if err != nil {
		return nil, err
	}
	return encodeJSON(&out)
}

// AtRewindOwner has the owner of a shard run Rewinds.AnswerShard.
func (s *Service) AtRewindOwner(ctx context.Context,
	q *rewind.ShardRequest) (out rewind.ShardResponse, _ error) {
	b, err := msgpack.Marshal(q)
	if err == nil {
		b, err = s.answer(ctx, s.operations["rewind.owner"], b)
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

func (s *Service) rewindShard(ctx context.Context, _ place, body []byte) ([]byte, error) {
	var q rewind.ShardRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	later := context.WithoutCancel(ctx) // the selection outlasts the request
	out, err := s.cfg.Rewinds.AnswerShard(ctx, &q, func(id actor.ID) error {
		return s.authorize(later, actor.ActionRewind, id)
	})
	if err != nil {
		return convertOwnerError(nil, err)
	}
	return msgpack.Marshal(&out)
}
