package node

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/sleep"
	"github.com/ringfence/ringfence/transport/hedge"
)

// rejoin has a replaced node admitted under its new ID, and does nothing for any other. The stored
// ring of such a node is that of its old ID, and so lacks it.
//
// The directory has kept its cluster's ID, and takes no part in forming one. Otherwise a first node
// without --join, or three with --bootstrap-expect 3, would come back as an empty cluster.
func (n *Node) rejoin(ctx context.Context, p *peers.Peers) error {
	b, ok, err := n.engine.Record(control.RecordRing)
	if err != nil || !ok {
		return err
	}
	old, err := ring.Decode(b)
	if err != nil {
		return n.engine.Damaged(err)
	}
	if _, isMember := old.Member(n.self.ID); isMember {
		return nil
	}

	log := component(n.log, "control")
	log.Info("this node was replaced, and asks to be admitted again", "cluster", old.Cluster())
	a := control.Admission{Member: n.self, Zone: n.cfg.Zone, KnowsHolds: true,
		Former: n.engine.FormerNode()}
	reach := func(ctx context.Context, m ring.Member) []string {
		ctx, cancel := context.WithTimeout(ctx, peers.AskTime)
		defer cancel()
		if p.Probe(ctx, m.Addr, m.ID) != nil {
			return nil
		}
		return []string{m.Addr}
	}

	for {
		members := slices.Concat(n.known.visibleMembers(), old.Members())
		for addrs := range hedge.Answers(ctx, members, reach) {
			if joined, err := control.Join(ctx, n.engine, log, a, addrs, p); joined || err != nil {
				return err
			}
		}
		if sleep.For(ctx, time.Second) != nil {
			return nil
		}
	}
}

// replacedError ends a node whose next start joins as a new one.
type replacedError struct{ refusal error }

func (e replacedError) Error() string {
	return "the cluster has replaced this node; its next start sets the data aside, and joins " +
		"again by itself (otherwise: " + e.refusal.Error() + ")"
}

func (e replacedError) Unwrap() []error { return []error{e.refusal, ErrRebuild} }
