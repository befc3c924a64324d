package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
)

// Configuration lists the members of a group, as one of its replicas has applied it.
type Configuration struct {
	Replica ring.ReplicaID   `msgpack:"replica"` // the replica that reports this
	Voters  []ring.ReplicaID `msgpack:"voters"`  // none before the first snapshot
	// Others are the learners and, in a joint configuration, the voters of its old half.
	Others []ring.ReplicaID `msgpack:"others"`
}

// ReadConfiguration reads the configuration that this node's replica of a group has applied. ok is
// false if there is no replica. It does not need the driver, because a configuration is on disk
// before the group uses it.
func ReadConfiguration(e *store.Engine, g ring.GroupID) (c Configuration, ok bool, err error) {
	rec, err := e.Replica(g)
	if err != nil || rec.Replica == 0 {
		return c, false, err
	}
	conf, err := readConf(e, g)
	if err != nil {
		return c, false, err
	}
	return NewConfiguration(rec.Replica, conf), true, nil
}

// ReadVoters reads the voters of that configuration, and whether it is a joint one.
func ReadVoters(e *store.Engine, g ring.GroupID) (_ []ring.ReplicaID, isJoint bool, _ error) {
	conf, err := readConf(e, g)
	return NewConfiguration(0, conf).Voters, len(conf.GetVotersOutgoing()) > 0, err
}

func readConf(e *store.Engine, g ring.GroupID) (*raftpb.ConfState, error) {
	b, ok, err := e.GroupRecord(g, store.RecordConf)
	conf, err := decodeConf(g, b, ok, err)
	if err != nil {
		return nil, e.Damaged(err)
	}
	return conf, nil
}

// NewConfiguration returns the Configuration of a replica that has applied conf.
func NewConfiguration(r ring.ReplicaID, conf *raftpb.ConfState) Configuration {
	c := Configuration{Replica: r}
	for _, id := range conf.GetVoters() {
		c.Voters = append(c.Voters, ring.ReplicaID(id))
	}
	for _, id := range slices.Concat(conf.GetVotersOutgoing(), conf.GetLearners(),
		conf.GetLearnersNext()) {
		c.Others = append(c.Others, ring.ReplicaID(id))
	}
	return c
}

func (c *Configuration) without(r ring.ReplicaID) bool {
	return len(c.Voters) > 0 && !slices.Contains(c.Voters, r) && !slices.Contains(c.Others, r)
}

// Departed reports whether a group has removed a replica. Either the replica has applied its own
// removal, or a majority of the group's voters has. A ring is not enough: a single wrong ring would
// remove the replicas of all nodes that accept it.
func Departed(r ring.ReplicaID, said []Configuration) bool {
	return slices.ContainsFunc(said, func(c Configuration) bool {
		if !c.without(r) || c.Replica == r {
			return c.without(r)
		}
		agree := 0
		for _, v := range c.Voters {
			if slices.ContainsFunc(said,
				func(o Configuration) bool { return o.Replica == v && o.without(r) }) {
				agree++
			}
		}
		return agree > len(c.Voters)/2
	})
}

// HasAppliedLog reports whether a group's stored state has every entry that its replica here had
// acknowledged before the call.
func HasAppliedLog(e *store.Engine, g ring.GroupID) (bool, error) {
	rec, err := e.Replica(g)
	if err != nil || e.MayHaveLost(rec.Replica) {
		return false, err
	}
	v, ok, err := e.GroupRecord(g, store.RecordApplied)
	applied, err := decodeApplied(g, v, ok, err)
	if err != nil {
		return false, err
	}

	_, hasMore, err := e.Entry(g, applied+1)
	return err == nil && !hasMore, err
}
