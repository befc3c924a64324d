package ring

import (
	"fmt"
	"slices"
)

// Admit returns the next ring, with m added as a joining member. If m is already a member, Admit
// behaves like [Ring.Update]. It fails if there are too few shards for another member.
func (r *Ring) Admit(m Member) (*Ring, error) {
	if m.ID == 0 {
		return nil, fmt.Errorf("ring: a member needs an ID")
	}
	if _, ok := r.Member(m.ID); ok {
		return r.Update(m)
	}
	// Don't count leaving members: they may be waiting for this very node to take over their
	// replicas.
	stay := 1
	for _, o := range r.members {
		if o.State.Stays() {
			stay++
		}
	}
	if stay > len(r.shards) {
		return nil, fmt.Errorf("node %s cannot be admitted: %d members are too many for %d "+
			"shards, since each member needs one; if it replaces a dead member, remove that one, "+
			"and start this node again; to grow, move the data to a cluster with more shards, as "+
			"with `restore --shards %d`: see \"Changing the number of shards\" in sizing.md",
			m.ID, stay, len(r.shards), min(4*stay, MaxShards))
	}
	n := r.clone()
	m.State = Joining
	n.members = append(n.members, m)
	slices.SortFunc(n.members, func(a, b Member) int { return compare(a.ID, b.ID) })
	return n, n.check()
}

// Update returns the next ring, recording m's addresses and boot ID but leaving the member's state
// unchanged. It returns r itself if nothing changes.
func (r *Ring) Update(m Member) (*Ring, error) {
	i := slices.IndexFunc(r.members, func(o Member) bool { return o.ID == m.ID })
	if i < 0 {
		return nil, fmt.Errorf("node %s is no member of this cluster any more: give it another, "+
			"empty --data to join as a new node", m.ID)
	}
	m.State = r.members[i].State
	if m.State == Lost {
		return nil, fmt.Errorf(
			"node %s was declared lost: give it another, empty --data to join as a new node", m.ID)
	}
	if r.members[i] == m {
		return r, nil
	}
	n := r.clone()
	n.members[i] = m
	return n, n.check()
}

// Leave returns the next ring, with the member marked as leaving, or r if it is already leaving. It
// fails for the last staying member.
func (r *Ring) Leave(id NodeID) (*Ring, error) { return r.depart(id, Leaving) }

// Lose returns the next ring, with the member marked as lost. It fails if the member is alive, if
// it is the last staying member, or if any group would be left without a responsive majority.
func (r *Ring) Lose(id NodeID, f *Facts) (*Ring, error) {
	m, ok := r.Member(id)
	if !ok {
		return nil, fmt.Errorf("node %s is not a member of this cluster", id)
	}
	if f.Nodes[id].Alive {
		return nil, fmt.Errorf("node %s is alive: let it leave instead, or stop it first; if it "+
			"does not answer at %s, check the firewall and its --advertise-listen", id, m.Addr)
	}
	for g := range GroupID(len(r.shards) + 1) {
		a := r.groupRef(g)
		if rep, here := a.On(id); !here || rep.Role != Voter {
			continue
		}
		if err := r.checkMajorityWithout(id, g, f); err != nil {
			return nil, fmt.Errorf("node %s cannot be removed now: %w", id, err)
		}
	}
	return r.depart(id, Lost)
}

// checkMajorityWithout returns an error unless the group's owner is hearing from a majority of
// voters, not counting the one on node id. The error advises a restore only if too few nodes are
// alive, because during an ordinary failover there is no owner to confirm any voter.
func (r *Ring) checkMajorityWithout(id NodeID, g GroupID, f *Facts) error {
	voters := r.groupRef(g).Voters()
	alive, confirmed := 0, 0
	for _, rep := range voters {
		if rep.Node == id || !f.Nodes[rep.Node].Alive {
			continue
		}
		alive++
		if slices.Contains(f.Groups[g].Active, rep.ID) {
			confirmed++
		}
	}

	switch majority := len(voters)/2 + 1; {
	case alive < majority:
		return fmt.Errorf("%s would keep %d of %d voters that answer, which is not a majority; "+
			"bring another of its nodes back first; if they are lost for good, restore "+
			"--survivors makes a new cluster from the directories that are left",
			g, alive, len(voters))
	case confirmed < majority:
		return fmt.Errorf("%s would keep %d of %d voters that answer, but an owner has confirmed "+
			"%d, which is not a majority; try again shortly, and run doctor if this lasts",
			g, alive, len(voters), confirmed)
	}
	return nil
}

func (r *Ring) depart(id NodeID, state MemberState) (*Ring, error) {
	i, others := -1, 0
	for k, m := range r.members {
		if m.ID == id {
			i = k
		} else if m.State.Stays() {
			others++
		}
	}
	switch {
	case i < 0:
		return nil, fmt.Errorf("node %s is not a member of this cluster", id)
	case r.members[i].State == state, r.members[i].State == Lost: // a lost member stays lost
		return r, nil
	case others == 0:
		return nil, fmt.Errorf("node %s is the last remaining member; a cluster needs one", id)
	}
	n := r.clone()
	n.members[i].State = state
	return n, n.check()
}
