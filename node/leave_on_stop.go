package node

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
)

// announceStop is for every node that is told to stop, because another one may be leaving.
func (n *Node) announceStop(ctx context.Context) {
	if c := n.inbound.control.Load(); c != nil && n.checkFormat(ring.Format080) == nil {
		c.AnnounceStop(ctx)
	}
}

// leaveOnStop has a node that was told to stop leave the cluster, and then stops it. ctx ends when
// the node stops for another reason.
func (n *Node) leaveOnStop(ctx context.Context) {
	defer n.stop(nil)
	if ctx.Err() != nil || n.engine.Identity().Cluster.IsZero() {
		return
	}

	log := component(n.log, "node")
	log.Warn("this node tries to leave the cluster before it stops",
		"effect", "the stop takes as long as its replicas need to move")
	if err := n.leaveCluster(ctx); err != nil {
		log.Warn("cannot leave the cluster; this node just stops", "reason", err,
			"advice", "keep its disk and start it again, or replace it before the next machine goes")
	}
}

func (n *Node) leaveCluster(ctx context.Context) error {
	c := n.inbound.control.Load()
	if c == nil {
		return errors.New("it is still starting")
	}
	return c.Leave(ctx, n.cfg.DrainTimeout)
}

func (c *Config) returnsAfterLeave() bool { return c.LeaveOnStop || c.ReturnAfterLeave }

// hasLeftBeforeStart reports whether a node that may return has left, and no ring has ever named
// this process. It then returns as a new node. A process that was told to leave while it ran exits,
// like any other.
func (n *Node) hasLeftBeforeStart() bool {
	if !n.cfg.returnsAfterLeave() || !control.HasLeft(n.engine) {
		return false
	}

	r := n.known.Ring()
	if r == nil {
		return true
	}
	me, _ := r.Member(n.self.ID)
	return me.Boot != n.self.Boot
}
