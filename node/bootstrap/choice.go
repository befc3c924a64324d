package bootstrap

import (
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/node/bootstrap/founding"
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
