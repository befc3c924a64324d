package node

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
)

// checkPeer refuses a connection to or from a process below the floor. Gossip tells its format,
// because the handshake is the same in every release.
//
// Until the upgrade has finished, an unheard process gets no Raft traffic either: a forgotten node
// connects before it gossips, and would apply entries that it misreads. Afterwards no such member
// is left, and Raft does not depend on gossip.
func (k *known) checkPeer(addr string, purpose transport.Purpose, id ring.NodeID,
	boot ring.BootID) error {
	floor := k.floor()
	if f, isHeard := k.gossip.Load().Format(id, boot); isHeard {
		return ring.CheckMember(addr, f, floor)
	}

	if floor < ownFormat && (purpose == transport.PurposeRaft || purpose == transport.PurposeBulk) {
		return fmt.Errorf("cannot accept the node at %s yet: gossip has not told its version; "+
			"check that the nodes reach each other's --gossip port", addr)
	}
	return nil
}

// checkDialed implements peers.Config.Check.
func (k *known) checkDialed(addr string, purpose transport.Purpose, r transport.HelloReply) error {
	if r.Cluster.IsZero() { // a founder, which is refused once it is a member
		return nil
	}
	return k.checkPeer(addr, purpose, r.Node, r.Boot)
}

// checkHello refuses a member below the floor. A node without a cluster passes: see checkAdmission.
func (k *known) checkHello(h transport.Hello) error {
	if h.Node == 0 || h.Cluster.IsZero() {
		return nil
	}

	addr := h.Node.String()
	if r := k.Ring(); r != nil {
		if m, ok := r.Member(h.Node); ok {
			addr = m.Addr
		}
	}
	return k.checkPeer(addr, h.Purpose, h.Node, h.Boot)
}

// checkAdmission refuses a new node below the floor, with the code that makes it exit.
func (k *known) checkAdmission(a *control.Admission) error {
	f, isKnown := a.KnownFormat()
	if !isKnown {
		f, isKnown = k.gossip.Load().Format(a.Member.ID, a.Member.Boot)
	}

	floor := k.floor()
	if !isKnown && floor < ownFormat {
		return transport.Refuse(transport.CodeBusy, "gossip has not told the node's version yet")
	}
	if err := ring.CheckMember(a.Member.Addr, f, floor); err != nil {
		return transport.Refuse(transport.CodeMismatch, "%v", err)
	}
	return nil
}

// runningTime is how long a starting member waits for silent members to tell their version.
const runningTime = time.Second

// checkRunning keeps a member from starting among members below the floor. It would serve none of
// its shards, and yet pass calls on to them. If upgraded members already serve, the node joins
// them, so that one forgotten node cannot block every restart.
func (n *Node) checkRunning(ctx context.Context) error {
	r, err := control.StoredRing(n.engine)
	if err != nil || r == nil || n.engine.IsRaised() {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, runningTime)
	defer cancel()
	isMember := func(m gossip.Member) bool { return m.Meta.Cluster == r.Cluster() && inRing(r, m) }
	isServing := func(m gossip.Member) bool {
		return isMember(m) && m.Meta.Formats >= ownFormat && m.Meta.Epoch > 0
	}
	answers := n.known.gossip.Load().Read(ctx, otherGossipAddrs(r, n.self.ID), isServing)

	for _, s := range answers {
		if isServing(s.Node) {
			return nil
		}
		if err == nil && isMember(s.Node) {
			err = s.Node.CheckFloor(ring.Format070)
		}
	}
	return err
}
