package node

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

// readTime is how long a returning node waits for silent seeds, and for silent members.
const readTime = 5 * time.Second

// join returns when this node belongs to a cluster and may serve it, or ctx ends.
func (n *Node) join(ctx context.Context) error {
	if err := n.bootstrap.FoundRestored(n.engine, n.self); err != nil {
		return err
	}
	if err := n.checkRunning(ctx); err != nil {
		return err
	}
	if err := n.enter(ctx); err != nil || ctx.Err() != nil {
		return err
	}

	checking, cancel := context.WithTimeout(ctx, peers.AskTime)
	defer cancel()
	probe := n.inbound.peers.Load().Probe
	if err := control.MayServe(checking, n.engine, n.self.Addr, probe); err != nil {
		return err
	}
	n.known.gossip.Load().SetCluster(n.engine.Identity().Cluster)
	return nil
}

// enter is the only way into a cluster, and does nothing for a member. A new node has no cluster ID.
// A returning node has one, but its stored ring is that of its old node ID, and so lacks it.
func (n *Node) enter(ctx context.Context) error {
	g, p := n.known.gossip.Load(), n.inbound.peers.Load()
	log := component(n.log, "control")
	cluster := n.engine.Identity().Cluster

	seeds := g.Seeds
	if !cluster.IsZero() {
		old, err := control.StoredRing(n.engine)
		if err != nil || old == nil {
			return err
		}
		if _, isMember := old.Member(n.self.ID); isMember {
			return nil
		}

		log.Info("this node was replaced, and asks to be admitted again", "cluster", cluster)
		if err := n.engine.DeleteRecord(control.RecordLeft); err != nil { // of the old ID
			return err
		}
		n.known.former.Store(old)
		hasRing := func(m gossip.Member) bool { return m.Meta.Cluster == cluster && m.Meta.Epoch > 0 }
		answers := readNodes(ctx, g, n.cfg.Join, cluster, hasRing)
		seeds = func() []gossip.Seed { return answers }
	}

	a := control.Admission{Member: n.self, Zone: n.cfg.Zone, Format: ownFormat,
		Former: n.engine.FormerNode(), ClusterName: n.cfg.ClusterName}
	if n.cfg.ShardsSet {
		a.Shards = n.cfg.Shards
	}
	if n.cfg.ReplicasSet {
		a.Replicas = n.cfg.Replicas
	}
	return n.bootstrap.Run(ctx, bootstrap.Config{
		Self: founding.Candidate{
			Member:   n.self,
			Expect:   n.cfg.BootstrapExpect,
			Shards:   n.cfg.Shards,
			Replicas: n.cfg.Replicas,
			Timing:   n.cfg.Timing,
			Name:     n.cfg.ClusterName,
		},
		Cluster: cluster,
		Gossip:  g,
		Ask:     p.AskAt,
		Seeds:   seeds,
		Join: func(ctx context.Context, via gossip.Member) (bool, error) {
			if err := via.CheckFloor(ring.Format070); err != nil {
				return false, err
			}
			a.Via = via.ID
			return control.Join(ctx, n.engine, log, a, []string{via.Meta.Listen}, p)
		},
	})
}

// checkReturn is a heal.CheckFunc. It applies the rule of enter before the data is set aside, so
// that a refusal leaves the directory as it is.
func (n *Node) checkReturn(ctx context.Context, self ring.NodeID, r *ring.Ring) error {
	g := n.known.gossip.Load()
	if g == nil { // the database is not open
		advertised, err := advertiseGossip(&n.cfg, n.self.Addr)
		if err != nil {
			return err
		}
		meta := gossip.Meta{Boot: n.self.Boot, Cluster: r.Cluster(), Listen: n.self.Addr}
		g, err = n.openGossip(gossip.Config{Node: self, Advertise: advertised, Meta: meta})
		if err != nil {
			return err
		}
		defer g.Close()
	}

	isMember := func(m gossip.Member) bool { return m.ID != self && inRing(r, m) }
	seeds := readNodes(ctx, g, n.cfg.Join, r.Cluster(), isMember)
	others := readNodes(ctx, g, otherGossipAddrs(r, self), r.Cluster(), isMember)

	members := g.View().Members
	for _, s := range slices.Concat(seeds, others) {
		members = append(members, s.Members...)
	}
	members = slices.DeleteFunc(members, func(m gossip.Member) bool { return !isMember(m) })
	return bootstrap.CheckReturn(n.cfg.ClusterName, r.Cluster(), members, seeds)
}

// checkName implements control.Config.CheckName.
func (n *Node) checkName(name string) error {
	r := n.known.Ring()
	if r == nil {
		return nil
	}
	isFormer := func(m gossip.Member) bool { return !inRing(r, m) }
	return bootstrap.CheckName(name, slices.DeleteFunc(n.known.View().Members, isFormer))
}

// inRing reports whether a node is a member. Gossip also shows former members, under any name.
func inRing(r *ring.Ring, m gossip.Member) bool {
	known, ok := r.Member(m.ID)
	return ok && known.State != ring.Lost
}

// readNodes returns what answers at addrs, up to the first member of the cluster. Its former members
// count as silent, or old disks with one list of seeds would vouch for each other.
func readNodes(ctx context.Context, g *gossip.Gossip, addrs []string, cluster ring.ClusterID,
	isMember func(gossip.Member) bool) []gossip.Seed {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()

	isFormer := func(s gossip.Seed) bool { return s.Node.Meta.Cluster == cluster && !isMember(s.Node) }
	return slices.DeleteFunc(g.Read(ctx, addrs, isMember), isFormer)
}
