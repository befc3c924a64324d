package ring

import (
	"slices"
	"time"
)

// stepper holds the state for building the next ring.
type stepper struct {
	p         *Planner
	n         *Ring
	f         *Facts
	steps     []Step
	groups    int // number of groups with a live learner
	groupsMax int
	filling   map[NodeID]int // number of learners on each node
	prefers   int
	zones     bool // whether zones affect placement

	waiting map[NodeID]bool // see waitingMembers
}

// prefersMax limits how many shards change their preferred owner in one ring.
const prefersMax = 16

// count tallies the learners on each node and the groups filling one. A learner on a dead node does
// not count for its group: nothing is being sent to it, so it must not delay other groups.
func (s *stepper) count() {
	for g := range GroupID(len(s.n.shards) + 1) {
		a := s.n.groupRef(g)
		if s.fills(g, a) {
			s.groups++
		}
		for _, rep := range a.Replicas {
			if s.isFilling(g, rep) {
				s.filling[rep.Node]++
			}
		}
	}
}

func (s *stepper) fills(g GroupID, a *Assignment) bool {
	return slices.ContainsFunc(a.Replicas,
		func(rep Replica) bool { return s.isFilling(g, rep) && s.alive(rep.Node) })
}

// isFilling reports whether a replica counts against the learner limits. A filled learner on a
// waiting member does not, because it would block the very moves that end the wait.
func (s *stepper) isFilling(g GroupID, rep Replica) bool {
	return rep.Role == Learner &&
		!(s.waiting[rep.Node] && slices.Contains(s.f.Groups[g].Filled, rep.ID))
}

func (s *stepper) did(k StepKind, g GroupID, rep Replica) {
	s.steps = append(s.steps, Step{Kind: k, Group: g, Node: rep.Node, Replica: rep.ID})
}

func (s *stepper) alive(n NodeID) bool { return s.f.Nodes[n].Alive }

// group advances one group by at most one kind of step.
func (s *stepper) group(g GroupID, want []NodeID) {
	a := s.n.groupRef(g)
	gf, known := s.f.Groups[g]
	s.cancel(g, a, want)
	known = known && gf.Epoch >= s.p.seen[g].epoch
	if !known || gf.Joint || s.revoke(g, a, &gf) || s.drop(g, a, &gf) || !settled(a, &gf) {
		s.p.forgetLeader(g, known)
		return
	}
	led := s.p.leads(g, gf.Leader, s.f.Now)
	if s.discard(g, a, &gf) || s.promote(g, a, want, &gf) || s.join(g, a, want) ||
		s.prefer(g, a, want, &gf, led) {
		return
	}
	s.retire(g, a, want, &gf)
	before := slices.Clone(a.Replicas)
	s.order(a, want)
	if !slices.Equal(before, a.Replicas) {
		s.steps = append(s.steps, Step{Kind: StepOrder, Group: g})
	}
}

// settled reports whether the group's voters and learners exactly match the ring.
func settled(a *Assignment, gf *GroupFacts) bool {
	voters, learners := 0, 0
	for _, rep := range a.Replicas {
		switch {
		case rep.Role == Voter && slices.Contains(gf.Voters, rep.ID):
			voters++
		case rep.Role == Learner && slices.Contains(gf.Learners, rep.ID):
			learners++
		default:
			return false
		}
	}
	return voters == len(gf.Voters) && learners == len(gf.Learners)
}

// cancel retires learners that are unwanted or have regressed. Learners do not vote, so there is no
// need to wait.
func (s *stepper) cancel(g GroupID, a *Assignment, want []NodeID) {
	for i := range a.Replicas {
		if rep := &a.Replicas[i]; rep.Role == Learner &&
			(!slices.Contains(want, rep.Node) || s.isRegressed(*rep)) {
			rep.Role = Outgoing
			s.did(StepRetire, g, *rep)
		}
	}
}

// revoke cancels a promotion if the replica died or regressed before its group carried it out.
// Otherwise the group would wait for the replica forever. Voters that were to leave in the same
// change are reinstated.
func (s *stepper) revoke(g GroupID, a *Assignment, gf *GroupFacts) (some bool) {
	for i := range a.Replicas {
		rep := &a.Replicas[i]
		if i > 0 && rep.Role == Voter && !slices.Contains(gf.Voters, rep.ID) &&
			(!s.alive(rep.Node) || s.isRegressed(*rep)) {
			rep.Role, some = Outgoing, true
			s.did(StepRetire, g, *rep)
		}
	}
	for i := range a.Replicas {
		if rep := &a.Replicas[i]; some && rep.Role == Outgoing &&
			slices.Contains(gf.Voters, rep.ID) {
			rep.Role = Voter
		}
	}
	return some
}

// drop removes replicas from the ring once they have left their group.
func (s *stepper) drop(g GroupID, a *Assignment, gf *GroupFacts) (some bool) {
	a.Replicas = slices.DeleteFunc(a.Replicas, func(rep Replica) bool {
		gone := rep.Role == Outgoing && !slices.Contains(gf.Voters, rep.ID) &&
			!slices.Contains(gf.Learners, rep.ID)
		if gone {
			some = true
			s.did(StepDrop, g, rep)
		}
		return gone
	})
	return some
}

// promote turns filled learners into voters. The same configuration change retires up to one
// unwanted voter for each.
func (s *stepper) promote(g GroupID, a *Assignment, want []NodeID, gf *GroupFacts) bool {
	trial := slices.Clone(a.Replicas)
	var promoted []NodeID
	for i := range trial {
		if trial[i].Role == Learner && slices.Contains(gf.Filled, trial[i].ID) {
			trial[i].Role = Voter
			promoted = append(promoted, trial[i].Node)
		}
	}
	if len(promoted) == 0 {
		return false
	}
	for _, node := range promoted {
		if i := s.replaced(trial, node, want, gf.Leader); i > 0 {
			trial[i].Role = Outgoing
		}
	}
	if s.dependsOnWaiting(trial, gf) {
		return s.retireDead(g, a, want, gf)
	}
	if !s.safe(trial, a.Replicas, gf) {
		return false
	}
	for i := range trial {
		switch {
		case trial[i].Role == a.Replicas[i].Role:
		case trial[i].Role == Voter:
			s.did(StepPromote, g, trial[i])
		default:
			s.did(StepRetire, g, trial[i])
		}
	}
	a.Replicas = trial
	s.order(a, want)
	return true
}

// replaced returns the index of the unwanted voter to retire in favor of the new voter on node by,
// or 0 if there is none. The first replica is never chosen, because it is the preferred owner and
// must lose that status first.
//
// With zones, replaced chooses a voter in the new voter's zone or, failing that, in the fullest
// zone. Any other choice could concentrate a majority in one zone until the group's next replica is
// filled.
func (s *stepper) replaced(reps []Replica, by NodeID, want []NodeID, leader NodeID) (at int) {
	zone, best := s.f.Zones, -1
	for i := len(reps) - 1; i > 0; i-- {
		node := reps[i].Node
		if reps[i].Role != Voter || slices.Contains(want, node) || node == leader {
			continue
		}
		if !s.zones || zone[node] == zone[by] {
			return i
		}
		voters := 0
		for _, rep := range reps {
			if rep.Role == Voter && zone[rep.Node] == zone[node] {
				voters++
			}
		}
		if voters > best {
			at, best = i, voters
		}
	}
	return at
}

// safe reports whether a majority of the voters is responsive both before and after a change. A
// replica whose node died since the leader's report does not count as responsive.
func (s *stepper) safe(next, now []Replica, gf *GroupFacts) bool {
	for _, reps := range [...][]Replica{now, next} {
		voters, active := 0, 0
		for _, rep := range reps {
			if rep.Role != Voter {
				continue
			}
			voters++
			if s.alive(rep.Node) && slices.Contains(gf.Active, rep.ID) {
				active++
			}
		}
		if active < voters/2+1 {
			return false
		}
	}
	return true
}

// order sorts the replicas after the first: wanted voters in placement order, then the rest.
func (s *stepper) order(a *Assignment, want []NodeID) {
	rank := func(rep Replica) int {
		if i := slices.Index(want, rep.Node); i >= 0 && rep.Role == Voter {
			return i
		}
		return len(want) + 1 + int(rep.Role)
	}
	slices.SortStableFunc(a.Replicas[1:], func(x, y Replica) int { return rank(x) - rank(y) })
}

// join adds learners for missing replicas, within the limits.
func (s *stepper) join(g GroupID, a *Assignment, want []NodeID) (some bool) {
	busy := s.fills(g, a)
	for _, node := range want {
		if _, there := a.On(node); there || !s.alive(node) || s.filling[node] >= s.p.cfg.PerNode ||
			len(a.Replicas) >= maxAssignment || (!busy && s.groups >= s.groupsMax) {
			continue
		}
		if !busy {
			busy = true
			s.groups++
		}
		rep := Replica{Node: node, ID: s.newID(), Role: Learner}
		s.filling[node]++
		a.Replicas = append(a.Replicas, rep)
		s.did(StepJoin, g, rep)
		some = true
	}
	return some
}

// newID returns a replica ID that no group has used. If IDs were reused, two replicas could vote
// under the same identity.
func (s *stepper) newID() ReplicaID {
	id := s.n.nextReplica
	s.n.nextReplica++
	return id
}

// prefer changes the preferred owner, either to the wanted node or to the node that took over the
// group.
func (s *stepper) prefer(g GroupID, a *Assignment, want []NodeID, gf *GroupFacts,
	led time.Duration) bool {
	first := a.Replicas[0].Node
	goes := !slices.Contains(want, first)
	able := func(n NodeID) (int, bool) {
		i := slices.IndexFunc(a.Replicas,
			func(rep Replica) bool { return rep.Node == n && rep.Role == Voter })
		return i, i >= 0 && s.alive(n) && slices.Contains(gf.Filled, a.Replicas[i].ID)
	}
	take := func(k StepKind, i int) bool {
		to := a.Replicas[i]
		a.Replicas = slices.Insert(slices.Delete(a.Replicas, i, i+1), 0, to)
		s.order(a, want)
		s.steps = append(s.steps,
			Step{Kind: k, Group: g, Node: to.Node, Replica: to.ID, From: first})
		return true
	}
	// The group is stuck if its leader must leave but the preferred node cannot take over yet.
	// Temporarily prefer another wanted node that can.
	_, canLead := able(first)
	stuck := !goes && !canLead && gf.Leader != first && !slices.Contains(want, gf.Leader)
	if gf.Leader != first && !goes {
		if i, ok := able(gf.Leader); ok && (!s.alive(first) || led >= s.p.cfg.Adopt && !gf.Moves) &&
			slices.Contains(want, gf.Leader) {
			s.p.note(g, first, s.f.Now)
			return take(StepAdopt, i)
		}
	}
	if g == SystemGroup && !goes && !stuck || s.prefers >= prefersMax {
		return false
	}
	for _, node := range want {
		if node == first && stuck {
			continue
		}
		if node == first {
			break
		}
		i, ok := able(node)
		if !ok {
			continue
		}
		if back := node == s.p.moved[g].from || node != want[0]; back && !goes && !stuck &&
			!s.p.mayMove(g, s.f.Now) {
			break
		}
		s.p.note(g, first, s.f.Now)
		s.prefers++
		return take(StepPrefer, i)
	}
	return false
}

// retire removes unwanted voters once all wanted replicas are voting. The leader and the preferred
// owner stay until they have handed over.
//
// If the only missing votes belong to dead nodes, surplus voters on leaving members are retired
// anyway. Otherwise a system shard shrinking from five voters to three would keep depending on
// those members for its majority.
func (s *stepper) retire(g GroupID, a *Assignment, want []NodeID, gf *GroupFacts) {
	isComplete := true
	for _, node := range want {
		if rep, there := a.On(node); !there || rep.Role != Voter {
			if s.alive(node) {
				return
			}
			isComplete = false
		}
	}

	trial := slices.Clone(a.Replicas)
	var gone []Replica
	for i := range trial {
		rep := &trial[i]
		if i == 0 || rep.Role != Voter || slices.Contains(want, rep.Node) || rep.Node == gf.Leader {
			continue
		}
		m, _ := s.n.Member(rep.Node)
		if isComplete || m.State == Leaving && len(Assignment{trial}.Voters()) > len(want) {
			rep.Role = Outgoing
			gone = append(gone, *rep)
		}
	}
	if !isComplete && len(gone) == 0 {
		return
	}

	if s.dependsOnWaiting(trial, gf) {
		s.retireDead(g, a, want, gf)
		return
	}
	if len(gone) == 0 || !s.safe(trial, a.Replicas, gf) {
		return
	}
	a.Replicas = trial
	for _, rep := range gone {
		s.did(StepRetire, g, rep)
	}
}
