package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// ownFormat is the ring.Format of this build.
const ownFormat = ring.Format080

// floor returns the format that every member has. It is the last release's until the upgrade has
// finished, and this build's from then on.
func (k *known) floor() ring.Format {
	if k.engine.IsRaised() {
		return ownFormat
	}
	return ring.Format070
}

// checkFormat returns an error unless every member reads a format. A new kind of record or request
// must pass it first.
func (n *Node) checkFormat(f ring.Format) error {
	k := n.known
	if f <= k.floor() {
		return nil
	}
	if r := k.Ring(); r != nil {
		if err := checkUpgraded(r, k.View().Members); err != nil {
			return err
		}
	}
	return errors.New("this node does not know the other members yet; try again")
}

// checkUpgraded returns an error unless every member of r is alive and runs this release. A member
// that is down does not count, whatever it ran last: its operator may be going back.
func checkUpgraded(r *ring.Ring, alive []gossip.Member) error {
	for _, m := range r.Members() {
		i := slices.IndexFunc(alive, func(a gossip.Member) bool { return a.ID == m.ID })
		switch {
		case i < 0:
			return fmt.Errorf("the member at %s does not answer, and may run the previous "+
				"version; start, upgrade or remove that member", m.Addr)
		case alive[i].Meta.Formats < ownFormat:
			return fmt.Errorf("the member at %s runs the previous version; upgrade or remove that "+
				"member", m.Addr)
		}
	}
	return nil
}

// isUpgradeFinished decides whether the node self may raise its floor.
//
// The ring must name this process. A ring from disk may lack members that have joined since, which
// could then never go back. Another node's raised floor is proof enough, so a dead member does not
// hold up a node that has joined or was rebuilt.
func isUpgradeFinished(self ring.Member, r *ring.Ring, alive []gossip.Member) bool {
	isRaised := func(m gossip.Member) bool {
		return m.Meta.Cluster == r.Cluster() && m.Meta.Floor >= ownFormat && inRing(r, m)
	}
	me, _ := r.Member(self.ID)
	return slices.ContainsFunc(alive, isRaised) ||
		me.Boot == self.Boot && checkUpgraded(r, alive) == nil
}

// raiseFloor raises the format of the data directory if the upgrade has finished. The directory is
// first, so that nothing new is stored where the last release could open it.
func (n *Node) raiseFloor() error {
	r := n.known.Ring()
	if r == nil || n.engine.IsRaised() || !isUpgradeFinished(n.self, r, n.known.View().Members) {
		return nil
	}

	if err := n.engine.RaiseFormat(); err != nil {
		return err
	}
	n.known.gossip.Load().SetFloor(ownFormat)
	return nil
}

// awaitUpgrade returns when the floor is raised, or ctx ends.
func (n *Node) awaitUpgrade(ctx context.Context) {
	hasWarned := false
	for !n.engine.IsRaised() && sleep.For(ctx, time.Second) == nil {
		if err := n.raiseFloor(); err != nil && !hasWarned {
			hasWarned = true
			component(n.log, "node").Warn("cannot raise the format of the data directory; retrying",
				"error", err)
		}
	}
}
