package gossip

import (
	"errors"
	"strings"
)

const maxClusterName = 63

// CheckClusterName refuses a name that is not valid for Meta.ClusterName. The characters are those
// of Compose's projects and Kubernetes' namespaces.
func CheckClusterName(name string) error {
	isInvalid := func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
			c == '.' || c == '-' || c == '_')
	}
	if len(name) > maxClusterName || strings.ContainsFunc(name, isInvalid) {
		return errors.New("want 1 to 63 letters, digits, dots, dashes and underscores, " +
			"such as shop-staging")
	}
	return nil
}

// seeksName reports whether the node has a cluster's name, but no cluster yet.
func (m Meta) seeksName() bool { return m.Cluster.IsZero() && m.ClusterName != "" }

// areApart reports whether one node seeks a name, and the other is a member without that name. They
// stay out of each other's view. Otherwise a cluster that dials a reused address would draw the new
// node in, and through it the other new nodes. Two members compare only their clusters' IDs, so a
// rolling restart can change the name.
func areApart(a, b Meta) bool {
	return a.ClusterName != b.ClusterName &&
		(a.seeksName() && !b.Cluster.IsZero() || b.seeksName() && !a.Cluster.IsZero())
}

var errApart = errors.New("gossip: the node has another --cluster-name")

// checkName returns errApart if a node must stay out of the view because of its name.
func (g *Gossip) checkName(theirs Member) error {
	g.mu.Lock()
	defer g.mu.Unlock()

	// memberlist must see old news of this node, in order to refute it.
	if theirs.ID == g.cfg.Node || !areApart(g.meta, theirs.Meta) {
		return nil
	}

	// The node may be in view from a time when it had no cluster. It is no founder any more.
	old, inView := g.members[theirs.ID]
	if inView && old.Meta.Cluster.IsZero() && !theirs.Meta.Cluster.IsZero() {
		delete(g.members, theirs.ID)
		g.version++
		g.signal()
	}
	return errApart
}
