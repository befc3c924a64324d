package overlap

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

const (
	// insistTime is how long a cluster must keep coming before a patient founder believes it. For a
	// few seconds, it may still try the address of a member that has left.
	insistTime = 15 * time.Second
	// dialLife is how long a dial counts. A cluster that misses a member redials once a second.
	dialLife = 3 * time.Second
	// gossipLife is the same for a cluster that comes through its --join, every ten seconds.
	gossipLife = 12 * time.Second
)

// Founder describes a node that has just founded a cluster.
type Founder struct {
	Cluster ring.ClusterID
	Name    string // its --cluster-name
	Gossip  string // its address
	Size    int    // the number of founders
	// IsServing says that it takes calls, and so cannot wait to see whether the dials continue.
	IsServing bool
}

// Claim says that another cluster counts on a founder's address.
type Claim struct {
	Cluster string   `json:"cluster"`
	Join    []string `json:"join"` // its gossip addresses; empty until it has gossiped
	Name    string   `json:"name"` // the founder's --cluster-name
	// IsSure is false while the other cluster may still fall silent, or show another name.
	IsSure bool `json:"-"`
}

// FindClaim returns the surest claim to the address of f, or nil.
func (w *Watcher) FindClaim(f Founder) (best *Claim) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.contacts {
		claim := c.findClaim(f, now)
		if claim != nil && (best == nil || claim.IsSure && !best.IsSure) {
			best = claim
		}
	}
	return best
}

// findClaim decides whether the contact shows that f probably is a member of the other cluster that
// has lost its disk. A founder with a name of its own says that it is not.
func (c *contact) findClaim(f Founder, now time.Time) *Claim {
	hasName := func(m gossip.Member) bool { return m.Meta.ClusterName == f.Name }
	knowsName := isRecent(c.gossiped, now)
	if c.cluster == f.Cluster || f.Name != "" && knowsName && !slices.ContainsFunc(c.nodes, hasName) {
		return nil
	}

	claim := &Claim{Cluster: c.cluster.String(), Name: f.Name, Join: c.listSeeds(f, now)}
	// A cluster that has removed the lost member comes only through its --join.
	seeks := len(claim.Join) > f.Size
	switch {
	case seeks && c.gossiped.Sub(c.firstGossiped) >= insistTime:
		claim.IsSure = true
	case now.Sub(c.dialed) < dialLife:
		insists := f.IsServing || c.dialed.Sub(c.firstDialed) >= insistTime
		claim.IsSure = insists && (f.Name == "" || knowsName)
	case !seeks || now.Sub(c.gossiped) >= gossipLife:
		return nil
	}
	return claim
}

// ListSeeds returns Claim.Join for a cluster.
func (w *Watcher) ListSeeds(f Founder, cluster string) []string {
	id, _ := ring.ParseClusterID(cluster) // no contact has the zero ID
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.contacts[id]; c != nil {
		return c.listSeeds(f, time.Now())
	}
	return nil
}

func (c *contact) listSeeds(f Founder, now time.Time) (addrs []string) {
	for _, n := range c.nodes {
		if isRecent(c.gossiped, now) && n.Gossip != f.Gossip { // the lost member may seem alive
			addrs = append(addrs, n.Gossip)
		}
	}
	return addrs
}
