package control

import (
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// checkHold refuses a node that knows no holds while the cluster is held. It would take over
// shards, run their work and delete their expired objects. A restore holds every shard, so the
// replicas of this node are enough to tell.
func (a *Admission) checkHold(e *store.Engine, r *ring.Ring) error {
	if a.KnowsHolds {
		return nil
	}
	for s := range ring.ShardID(r.Shards()) {
		for _, replica := range r.Shard(s).Replicas {
			if replica.Node != e.Identity().Node {
				continue
			}
			if _, held, err := e.StateReader(s.Group()).Get(shard.HoldKey("", "")); err != nil {
				return err
			} else if held {
				return transport.Refuse(transport.CodeMismatch, "cluster %s is on hold, which "+
					"versions before 0.3.0 ignore; update this node, or run resume first",
					r.Cluster())
			}
		}
	}
	return nil
}
