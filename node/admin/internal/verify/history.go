package verify

import (
	"context"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// RequestHistory is the name of the request that AnswerHistory answers.
const RequestHistory = "history"

// historyGroups bounds the groups in one response. With full histories, that is a few MiB.
const historyGroups = 16

type historyRequest struct {
	From  uint32 `msgpack:"from"`  // group
	Count uint32 `msgpack:"count"` // at most historyGroups
}

type historyAnswer struct {
	Group   uint32 `msgpack:"group"`
	History []byte `msgpack:"history"` // see shard.AppendReplicaHistory; empty if Error is set
	Error   string `msgpack:"error"`
}

// AnswerHistory answers with what a node's replicas have recorded. history reads that of one.
func AnswerHistory(ctx context.Context, body []byte, replicas []store.ReplicaRecord,
	history func(context.Context, ring.GroupID) (shard.ReplicaHistory, error)) ([]byte, error) {
	var q historyRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	if q.Count > historyGroups {
		return nil, fmt.Errorf("cannot return the histories of %d groups at once: the limit is %d",
			q.Count, historyGroups)
	}
	out := []historyAnswer{}
	for _, rec := range replicas {
		if rec.Replica == 0 || rec.Group < ring.GroupID(q.From) ||
			rec.Group-ring.GroupID(q.From) >= ring.GroupID(q.Count) {
			continue
		}
		answer := historyAnswer{Group: uint32(rec.Group)}
		if h, err := history(ctx, rec.Group); err != nil {
			answer.Error = err.Error()
		} else {
			answer.History = shard.AppendReplicaHistory(nil, &h)
		}
		out = append(out, answer)
	}
	return msgpack.Marshal(out)
}

// decodeHistories decodes the answer to RequestHistory.
func decodeHistories(b []byte) (map[ring.GroupID]shard.ReplicaHistory, error) {
	var all []historyAnswer
	if err := transport.DecodeBody(b, &all); err != nil {
		return nil, fmt.Errorf("cannot read its histories: %w", err)
	}
	out := make(map[ring.GroupID]shard.ReplicaHistory, min(len(all), historyGroups))
	for _, a := range all {
		if a.Error != "" {
			continue // counted as a replica that could not be read
		}
		h, err := shard.DecodeReplicaHistory(a.History)
		if err != nil {
			return nil, fmt.Errorf("cannot read its history of %v: %w", ring.GroupID(a.Group), err)
		}
		out[ring.GroupID(a.Group)] = h
	}
	return out, nil
}
