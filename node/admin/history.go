package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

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

// answerHistory answers with what the replicas of this node recorded.
func (a *Admin) answerHistory(ctx context.Context, body []byte) ([]byte, error) {
	var q historyRequest
	if err := transport.DecodeBody(body, &q); err != nil {
		return nil, err
	}
	groups := a.cfg.Groups()
	if groups == nil {
		return nil, errForming
	}
	if q.Count > historyGroups {
		return nil, fmt.Errorf("the histories of %d groups; at most %d are told at once", q.Count,
			historyGroups)
	}
	recs, err := a.cfg.Data.Replicas()
	if err != nil {
		return nil, err
	}
	out := []historyAnswer{}
	for _, rec := range recs {
		if rec.Replica == 0 || rec.Group < ring.GroupID(q.From) ||
			rec.Group-ring.GroupID(q.From) >= ring.GroupID(q.Count) {
			continue
		}
		answer := historyAnswer{Group: uint32(rec.Group)}
		if h, err := groups.History(ctx, rec.Group); err != nil {
			answer.Error = err.Error()
		} else {
			answer.History = shard.AppendReplicaHistory(nil, &h)
		}
		out = append(out, answer)
	}
	return msgpack.Marshal(out)
}

// ringViolations finds epochs with two different rings, and nodes whose epoch decreased.
func ringViolations(by map[string][]control.Adopted) (bad []string, from, to uint64) {
	type table struct {
		hash uint64
		node string
	}
	tables := make(map[uint64]table)
	names := make([]string, 0, len(by))
	for n := range by {
		names = append(names, n)
	}
	slices.Sort(names)
	for _, name := range names {
		for i, s := range by[name] {
			if i > 0 && s.Epoch < by[name][i-1].Epoch {
				bad = append(bad,
					fmt.Sprintf("rings: node %s went from epoch %d back to epoch %d", name,
						by[name][i-1].Epoch, s.Epoch),
				)
			}
			if from == 0 || s.Epoch < from {
				from = s.Epoch
			}
			to = max(to, s.Epoch)
			if t, ok := tables[s.Epoch]; !ok {
				tables[s.Epoch] = table{s.Hash, name}
			} else if t.hash != s.Hash {
				bad = append(bad,
					fmt.Sprintf(
						"rings: of epoch %d node %s has the table %016x and node %s the "+
							"table %016x", s.Epoch, t.node, t.hash, name, s.Hash),
				)
			}
		}
	}
	return bad, from, to
}
