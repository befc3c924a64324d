package admin

import (
	"cmp"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// liveVoters are the voters of a group that answer its leader.
type liveVoters struct {
	Nodes []ring.NodeID `msgpack:"nodes"` // 0 for one that the leader's ring does not have
	Spare int           `msgpack:"spare"` // how many of them may fail
}

// liveVotersOf names the nodes of a group's live voters. While voters change, it has the old and
// the new ones. That may understate what the group tolerates, and never overstates it.
func liveVotersOf(r *ring.Ring, f group.Facts) liveVoters {
	v := liveVoters{Spare: f.Spare}
	a, _ := r.Group(f.Group)
	for _, id := range f.Voters {
		if !slices.Contains(f.Active, id) {
			continue
		}
		var node ring.NodeID
		for _, rep := range a.Replicas {
			if rep.ID == id {
				node = rep.Node
			}
		}
		v.Nodes = append(v.Nodes, node)
	}
	return v
}

// zones returns what the sequencer has told this node.
func (a *Admin) zones() ring.Zones {
	if a.cfg.Zones == nil {
		return nil
	}
	return a.cfg.Zones()
}

// zone returns this node's zone. A node that was started without one keeps its earlier one.
func (a *Admin) zone() string { return cmp.Or(a.cfg.Zone, a.zones()[a.cfg.Node]) }

// toleratesZones returns how many zones may fail, whichever they are, while every group keeps a
// majority: of the voters that the ring wants, and of those that its leader has. answers are in the
// order of r.Members. most is how many nodes may fail.
func toleratesZones(r *ring.Ring, answers []selfStatus, most int) int {
	zones, live := ring.Zones{}, map[ring.NodeID]bool{}
	for i, m := range r.Members() {
		zones[m.ID], live[m.ID] = answers[i].Zone, !isSilent(answers[i].NodeStatus)
	}
	for g := ring.GroupID(0); int(g) <= r.Shards() && most > 0; g++ {
		a, _ := r.Group(g)
		var nodes []ring.NodeID
		voters := a.Voters()
		for _, rep := range voters {
			if live[rep.Node] {
				nodes = append(nodes, rep.Node)
			}
		}
		most = min(most, zones.Tolerates(nodes, len(nodes)-(len(voters)/2+1)))
	}
	for _, a := range answers {
		if a.Groups == nil {
			continue
		}
		for _, v := range a.Groups.Voters {
			most = min(most, zones.Tolerates(v.Nodes, v.Spare))
		}
	}
	return most
}
