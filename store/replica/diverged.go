package replica

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store/shard"
)

// A snapshot never replaces a replica whose state is not in the sender's past. Nodes that start
// from old disk images can form a majority, and the remaining replica then has the only copy of
// acknowledged writes. Raft cannot notice that once the leader's log is truncated.
//
// So a MsgSnap has the sender's tenures in Context, which Raft does not read in such a message.

// announcedTenures keeps the first chunk small enough for a slow link.
const announcedTenures = 256

// Package health knows the end of this text.
var errDiverged = errors.New("it keeps its data, because its history differs from its leader's")

// announceTenures sends nothing if the history cannot be read: that must not prevent a repair.
func (s *SnapshotSource) announceTenures() {
	if !s.voter || s.msg.Context != nil {
		return
	}

	e := s.m.d.cfg.Engine
	head, ok, err := e.HistoryHead(s.m.id)
	if !ok || err != nil {
		return
	}
	ended, _, err := e.HistoryRows(s.m.id, &head)
	if err != nil {
		return
	}

	ended = ended[max(0, len(ended)-announcedTenures):]
	s.msg.Context = shard.AppendReplicaHistory(nil, &shard.ReplicaHistory{Head: head, Tenures: ended})
}

// hasDiverged reports whether a MsgSnap proves that its sender has never had the fence own, and
// never will. A history that begins after own, or ends before it, proves nothing.
func hasDiverged(own shard.Fence, snapshot *raftpb.Message) bool {
	h, err := shard.DecodeReplicaHistory(snapshot.GetContext())
	if err != nil || own.Token == 0 {
		return false
	}

	current := h.Head.Tenure
	if current.Token < own.Token {
		return uint64(own.Token) <= h.Head.Index // a token is the index of its acquire
	}
	return slices.ContainsFunc(append(h.Tenures, current), func(t shard.Tenure) bool {
		if t.Token != own.Token {
			return t.Prev != 0 && t.Prev < own.Token && own.Token < t.Token
		}
		hasEnded := t.Token != current.Token
		return t.Term != own.Term || t.Holder != own.Holder || hasEnded && t.Seq < own.Seq
	})
}
