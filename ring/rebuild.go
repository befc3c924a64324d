package ring

import "slices"

// A replica that has lost what it had written never runs again. It leaves its group, and then the
// usual steps give its node a new one. Its node has room for one replica of a group, so the old one
// must go first. That costs no fault tolerance, because it has halted.

func (s *stepper) isRegressed(rep Replica) bool { return slices.Contains(s.f.Regressed, rep.ID) }

// discard retires a regressed voter. If it is the preferred owner, prefer must replace it first.
func (s *stepper) discard(g GroupID, a *Assignment, gf *GroupFacts) bool {
	for i, rep := range a.Replicas {
		if i == 0 || rep.Role != Voter || !s.isRegressed(rep) || slices.Contains(gf.Active, rep.ID) {
			continue
		}
		trial := slices.Clone(a.Replicas)
		trial[i].Role = Outgoing
		if s.safe(trial, a.Replicas, gf) {
			a.Replicas = trial
			s.did(StepRetire, g, trial[i])
			return true
		}
	}
	return false
}

// keepOwn returns those of the replicas that the ring places on a node. A member speaks only for
// its own.
func (r *Ring) keepOwn(node NodeID, ids []ReplicaID) (own []ReplicaID) {
	for g := 0; len(ids) > 0 && g <= len(r.shards); g++ {
		if rep, here := r.groupRef(GroupID(g)).On(node); here && slices.Contains(ids, rep.ID) {
			own = append(own, rep.ID)
		}
	}
	return own
}

// NextReplica returns the ID of the next new replica. All earlier rings have only lower ones.
func (r *Ring) NextReplica() ReplicaID { return r.nextReplica }
