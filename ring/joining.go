package ring

import "slices"

// This file enforces one rule: while any member is silent, no group's majority may come to depend
// on joining members. Joining members do not become ready until the silent member returns or is
// replaced, and hosting platforms delete machines that stay unready. Without the rule, a new node
// could take over a live node's vote in a group that already lost a voter's machine. Deleting the
// new node would then cost the group its majority forever.
//
// Joining members still fill their replicas and take whichever votes the rule allows. They remain
// in state Joining, so the rule covers them for as long as they wait.

// isSilent reports whether a member is dead, or may have died before the last admission.
func (f *Facts) isSilent(id NodeID) bool {
	return !f.Nodes[id].Alive || slices.Contains(f.unconfirmed, id)
}

// waitingMembers returns the joining members if any member is silent, and nil otherwise.
func (r *Ring) waitingMembers(f *Facts) map[NodeID]bool {
	if !slices.ContainsFunc(r.members, func(m Member) bool { return f.isSilent(m.ID) }) {
		return nil
	}

	waiting := map[NodeID]bool{}
	for _, m := range r.members {
		if m.State == Joining {
			waiting[m.ID] = true
		}
	}
	return waiting
}

// dependsOnWaiting reports whether the voters in next would need a waiting member to form a
// majority. A group that a live member is leaving is exempt, because an operator is waiting for
// that change.
func (s *stepper) dependsOnWaiting(next []Replica, gf *GroupFacts) bool {
	isLeaving := func(rep Replica) bool {
		m, _ := s.n.Member(rep.Node)
		return m.State == Leaving && !s.f.isSilent(m.ID)
	}
	if len(s.waiting) == 0 || slices.ContainsFunc(next, isLeaving) {
		return false
	}

	voters, remaining := 0, 0
	for _, rep := range next {
		if rep.Role != Voter {
			continue
		}
		voters++
		if !s.waiting[rep.Node] && !s.f.isSilent(rep.Node) && slices.Contains(gf.Active, rep.ID) {
			remaining++
		}
	}
	return remaining <= voters/2
}

// retireDead is the fallback for a group whose usual step would make it depend on waiting members.
// It retires one dead, unwanted voter, promoting a filled learner in its place if there is one.
// Otherwise a lost member could keep its votes, leaving the joining members waiting forever.
func (s *stepper) retireDead(g GroupID, a *Assignment, want []NodeID, gf *GroupFacts) bool {
	trial := slices.Clone(a.Replicas)
	dead := slices.IndexFunc(trial, func(rep Replica) bool {
		return rep.Role == Voter && !s.alive(rep.Node) && !slices.Contains(want, rep.Node)
	})
	leader := slices.IndexFunc(trial, func(rep Replica) bool {
		return rep.Role == Voter && rep.Node == gf.Leader
	})
	if dead < 0 || leader < 0 {
		return false
	}

	trial[dead].Role = Outgoing
	learner := slices.IndexFunc(trial, func(rep Replica) bool {
		return rep.Role == Learner && s.alive(rep.Node) && slices.Contains(gf.Filled, rep.ID)
	})
	if learner >= 0 {
		trial[learner].Role = Voter
	}
	if len(Assignment{trial}.Voters()) < len(want) && learner < 0 || !s.safe(trial, a.Replicas, gf) {
		return false
	}

	s.did(StepRetire, g, trial[dead])
	if learner >= 0 {
		s.did(StepPromote, g, trial[learner])
	}
	if dead == 0 { // the preferred owner must be a voter
		s.steps = append(s.steps, Step{Kind: StepAdopt, Group: g, Node: gf.Leader,
			Replica: trial[leader].ID, From: trial[0].Node})
		trial[0], trial[leader] = trial[leader], trial[0]
	}
	a.Replicas = trial
	s.order(a, want)
	return true
}

// blocksJoins reports whether the dead member m must be declared lost even though too few live
// members remain to replace it. This is the case if m never finished joining, and either holds no
// vote or prevents another node from being admitted. Keeping such a member would make later nodes
// wait forever.
func (r *Ring) blocksJoins(m Member) bool {
	if m.State != Joining {
		return false
	}

	for g := range GroupID(len(r.shards) + 1) {
		if rep, here := r.groupRef(g).On(m.ID); here && rep.Role == Voter {
			return len(r.staying()) >= len(r.shards)
		}
	}
	return true
}
