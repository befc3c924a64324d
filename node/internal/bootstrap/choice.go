package bootstrap

import (
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/internal/bootstrap/founding"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

// choice is the cluster that a new node should join.
type choice struct {
	members []gossip.Member // none if there is no such cluster
	isFinal bool            // no seed that answers later can offer a better one
}

// chooseCluster decides for a new node with a --cluster-name, which may be empty. inView are the
// members that gossip shows: for a node with a name, only those of that name.
//
// A cluster has each name that one of its live members has, so a node can join while the name
// changes. A cluster without any name counts only if a seed is its member, and none has the name.
func chooseCluster(name string, inView []gossip.Member, seeds []gossip.Seed) choice {
	named := slices.Clone(inView)
	var unnamed []gossip.Member
	for _, s := range seeds {
		if hasName(s.Members, name) {
			named = append(named, s.Members...)
		} else {
			unnamed = append(unnamed, s.Members...)
		}
	}
	if name == "" || len(named) > 0 {
		return choice{members: distinct(named), isFinal: true}
	}

	// One seed may know a name of its cluster that another has not heard yet.
	for _, s := range seeds {
		if nameOf(s) != "" {
			unnamed = slices.DeleteFunc(unnamed,
				func(m gossip.Member) bool { return m.Meta.Cluster == s.Node.Meta.Cluster })
		}
	}
	return choice{members: distinct(unnamed)}
}

// CheckName refuses a name with which a new node would not choose the cluster of these live
// members.
func CheckName(name string, members []gossip.Member) error {
	if name == "" || len(members) == 0 {
		return nil
	}

	cluster := gossip.Seed{Node: members[0], Members: members}
	if len(chooseCluster(name, nil, []gossip.Seed{cluster}).members) > 0 {
		return nil
	}
	return fmt.Errorf("--cluster-name is %s here and %s there", founding.QuoteName(name),
		founding.QuoteName(nameOf(cluster)))
}

// CheckReturn decides whether a former member may join its cluster again. members are the live
// ones, and seeds the answers of its --join.
//
// The rule: the directory's cluster ID is not enough, and the flags must not point elsewhere. An
// old disk still dials the addresses that it has stored. Started for a look at its data, it would
// otherwise take over replicas of production, and cost them their majority when it is switched off.
// Silent seeds are no objection, because a platform may have replaced them too.
func CheckReturn(name string, cluster ring.ClusterID, members []gossip.Member,
	seeds []gossip.Seed) error {
	const format = "cannot join the cluster again: this node is no longer a member of %s, and " +
		"%w; to join that cluster, %s; to join another, use an empty --data; to read the old " +
		"data, run restore --survivors with this directory"

	if err := CheckName(name, members); err != nil {
		return fmt.Errorf(format, cluster, err, "give it that cluster's name")
	}

	mayBelong := func(s gossip.Seed) bool {
		return s.Node.Meta.Cluster == cluster || s.Node.Meta.Cluster.IsZero()
	}
	if len(seeds) == 0 || slices.ContainsFunc(seeds, mayBelong) {
		return nil
	}
	other := seeds[0].Node
	err := fmt.Errorf("--join leads to %s at %s", other.Meta.Cluster, other.Gossip)
	return fmt.Errorf(format, cluster, err, "list its members in --join")
}

// check refuses a choice between two clusters that are equally good.
func (c choice) check() error {
	for _, m := range c.members {
		if first := c.members[0]; m.Meta.Cluster != first.Meta.Cluster {
			return gossip.TwoClustersError(first, m)
		}
	}
	return nil
}

func hasName(members []gossip.Member, name string) bool {
	return slices.ContainsFunc(members,
		func(m gossip.Member) bool { return m.Meta.ClusterName == name })
}

// nameOf returns a name of the seed's cluster, or the name that a new seed seeks.
func nameOf(s gossip.Seed) string {
	name := s.Node.Meta.ClusterName
	for _, m := range s.Members {
		name = max(name, m.Meta.ClusterName) // whatever their order
	}
	return name
}

// distinct drops repetitions, so that a silent member delays an admission only once.
func distinct(members []gossip.Member) (out []gossip.Member) {
	for _, m := range members {
		isSame := func(o gossip.Member) bool { return o.ID == m.ID && o.Meta.Listen == m.Meta.Listen }
		if !slices.ContainsFunc(out, isSame) {
			out = append(out, m)
		}
	}
	return out
}

// nameMismatch describes the first seed with another name, or returns "".
func nameMismatch(name string, seeds []gossip.Seed) string {
	for _, s := range seeds {
		if theirs := nameOf(s); theirs != name {
			return fmt.Sprintf("the seed at %s does not count: --cluster-name is %s here and %s "+
				"there; if they belong together, start them with the same value", s.Node.Gossip,
				founding.QuoteName(name), founding.QuoteName(theirs))
		}
	}
	return ""
}
