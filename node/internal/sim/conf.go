package sim

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/ring"
)

// conf is a configuration of a group, by a second implementation of the rules. outgoing is not
// empty while the configuration is joint.
type conf struct {
	voters, outgoing, learners []uint64
}

func (c conf) clone() conf {
	return conf{slices.Clone(c.voters), slices.Clone(c.outgoing), slices.Clone(c.learners)}
}

// same reports whether a replica has stored this configuration.
func (c conf) same(s *raftpb.ConfState) bool {
	sorted := func(ids []uint64) []uint64 { return slices.Sorted(slices.Values(ids)) }
	return slices.Equal(sorted(c.voters), sorted(s.GetVoters())) &&
		slices.Equal(sorted(c.outgoing), sorted(s.GetVotersOutgoing())) &&
		slices.Equal(sorted(c.learners), sorted(s.GetLearners()))
}

// change applies a committed change of the configuration. It is ignored if a change of a newer ring
// came before. It is joint if it changes more than one replica. An empty change ends a joint
// configuration.
func (m *model) change(e *raftpb.Entry) string {
	var cc raftpb.ConfChangeV2
	if e.GetType() == raftpb.EntryConfChange {
		return "a change of the configuration in the old format"
	}
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return err.Error()
	}
	if len(cc.GetChanges()) == 0 {
		m.conf = m.conf.after(&cc)
		m.confs = append(m.confs, m.conf.clone())
		return ""
	}
	epoch, n := binary.Uvarint(cc.GetContext())
	if n <= 0 {
		return "a change of the configuration without an epoch"
	}
	if ring.Epoch(epoch) < m.fence.Epoch {
		return ""
	}
	m.fence.Epoch, m.actual.Epoch = ring.Epoch(epoch), ring.Epoch(epoch)
	m.conf = m.conf.after(&cc)
	m.confs = append(m.confs, m.conf.clone())
	return ""
}

// after returns the configuration after a change.
func (c conf) after(cc *raftpb.ConfChangeV2) conf {
	c = c.clone()
	switch len(cc.GetChanges()) {
	case 0:
		c.outgoing = nil
	case 1:
	default:
		c.outgoing = slices.Clone(c.voters)
	}
	for _, change := range cc.GetChanges() {
		id := change.GetNodeId()
		is := func(v uint64) bool { return v == id }
		c.voters, c.learners = slices.DeleteFunc(c.voters, is), slices.DeleteFunc(c.learners, is)
		switch change.GetType() {
		case raftpb.ConfChangeAddNode:
			c.voters = append(c.voters, id)
		case raftpb.ConfChangeAddLearnerNode:
			c.learners = append(c.learners, id)
		}
	}
	return c
}
