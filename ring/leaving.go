package ring

import (
	"fmt"
	"slices"
)

// CheckRest returns an error if, without member id, too few members would remain to hold every
// replica.
func (r *Ring) CheckRest(id NodeID) error {
	if rest := len(r.rest(id)); rest < r.replicas {
		return fmt.Errorf("%d replicas need as many members, and only %d would stay",
			r.replicas, rest)
	}
	return nil
}

// LeaveOnStop is like [Ring.Leave], but for a member that is being stopped with no operator to
// judge whether leaving is safe. It requires that:
//
//   - the other staying members, which exclude those already leaving, are enough to hold every
//     replica;
//   - the responsive ones among them are enough for a majority of the replicas;
//   - every group on this member has a live majority to carry out the move.
//
// Without these conditions, nodes stopping together would move all their data to the last one.
//
// A single silent member is no reason to refuse. The refused node would remain a target for
// replicas moving off other leaving nodes, and those groups would lose their majority along with
// its disk.
func (r *Ring) LeaveOnStop(id NodeID, f *Facts) (*Ring, error) {
	if m, ok := r.Member(id); !ok || !m.State.Stays() {
		return r.Leave(id)
	}

	if err := r.CheckRest(id); err != nil {
		return nil, err
	}

	answering := 0
	for _, other := range r.rest(id) {
		if !f.isSilent(other) {
			answering++
		}
	}
	if 2*answering <= r.replicas {
		return nil, fmt.Errorf("only %d of the members that would stay answer, which is not a "+
			"majority of %d replicas", answering, r.replicas)
	}

	for g := range GroupID(len(r.shards) + 1) {
		a := r.groupRef(g)
		if _, here := a.On(id); here && !a.hasLiveMajority(f) {
			return nil, fmt.Errorf("%s has no majority", g)
		}
	}
	return r.Leave(id)
}

// Stay is like [Ring.Update], but for a restarted member that leaves whenever it stops. If the
// member is still leaving, it goes back to joining. Otherwise a cluster whose nodes were stopped
// together would shrink on starting again.
func (r *Ring) Stay(m Member) (*Ring, error) {
	next, err := r.Update(m)
	old, _ := r.Member(m.ID)
	if err != nil || old.State != Leaving || old.Boot == m.Boot || len(r.staying()) >= len(r.shards) {
		return next, err
	}

	for i := range next.members { // next is a copy of r, because the boot ID changed
		if next.members[i].ID == m.ID {
			next.members[i].State = Joining
		}
	}
	return next, next.check()
}

// rest returns the staying members other than id.
func (r *Ring) rest(id NodeID) []NodeID {
	return slices.DeleteFunc(r.staying(), func(other NodeID) bool { return other == id })
}

func (a *Assignment) hasLiveMajority(f *Facts) bool {
	voters := a.Voters()
	alive := 0
	for _, rep := range voters {
		if f.Nodes[rep.Node].Alive {
			alive++
		}
	}
	return 2*alive > len(voters)
}
