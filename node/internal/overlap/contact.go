package overlap

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

// contact is what a node has last heard from one other cluster.
type contact struct {
	cluster ring.ClusterID

	firstGossiped time.Time // since then without a long pause
	gossiped      time.Time
	nodes         []gossip.Member // its live nodes
	seeds         []string        // the addresses in this node's --join

	firstDialed time.Time // likewise
	dialed      time.Time // when it last looked for a member at this node's address
	dialer      ring.NodeID

	warned time.Time
}

func isRecent(t, now time.Time) bool { return now.Sub(t) < contactLife }

// haveOtherNames reports whether all live members of two clusters have names, and none has a name
// of the other cluster. Then a seed that leads to both misleads no new node.
func haveOtherNames(view, theirs []gossip.Member, ours ring.ClusterID) bool {
	compared := false
	for _, m := range view {
		if m.Meta.Cluster != ours {
			continue
		}
		for _, n := range theirs {
			if a, b := m.Meta.ClusterName, n.Meta.ClusterName; a == "" || b == "" || a == b {
				return false
			}
			compared = true
		}
	}
	return compared
}

// findOverlap decides whether the contact is a problem for the cluster with ring r. A contact alone
// is none: otherwise any node with a wrong --join would raise an alert in a healthy cluster.
func (c *contact) findOverlap(r *ring.Ring, view gossip.View,
	now time.Time) (o ops.OtherCluster, overlaps bool) {
	o.ID = c.cluster.String()
	o.Expects = isRecent(c.dialed, now)
	isNeighbour := haveOtherNames(view.Members, c.nodes, r.Cluster())
	count := 0
	for _, n := range c.nodes {
		if slices.ContainsFunc(view.Members,
			func(m gossip.Member) bool { return m.Gossip == n.Gossip }) {
			// The server has come over to this cluster, or this node has taken its address.
			o.Expects = o.Expects && n.ID != c.dialer
			continue
		}
		if !isRecent(c.gossiped, now) {
			continue
		}
		count++
		o.Gossip = n.Gossip
		if slices.Contains(c.seeds, n.Gossip) && !isNeighbour {
			o.Seeds = append(o.Seeds, n.Gossip)
		}
		for _, m := range r.Members() {
			if m.GossipAddr == n.Gossip {
				o.Displaced = append(o.Displaced, m.ID.String())
			}
		}
	}
	// After it has removed the lost member, the old cluster comes only through its --join.
	o.Expects = o.Expects || count > len(r.Members()) && !isNeighbour
	for _, m := range view.Members {
		if _, member := r.Member(m.ID); member && o.Join == "" {
			o.Join = m.Gossip
		}
	}
	return o, o.Expects || len(o.Displaced) > 0 || len(o.Seeds) > 0
}
