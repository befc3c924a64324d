package ring

import "slices"

// A regressed replica, one that lost data it had written, never runs again. It leaves its group,
// and the usual steps then give its node a new replica. The old one must go first, because a node
// can hold only one replica per group. Removing it costs no fault tolerance, since it has already
// halted.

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

// ownReplicas filters ids down to the replicas that the ring places on node. A member may report
// only on its own replicas.
func (r *Ring) ownReplicas(node NodeID, ids []ReplicaID) (own []ReplicaID) {
	for g := 0; len(ids) > 0 && g <= len(r.shards); g++ {
		if rep, here := r.groupRef(GroupID(g)).On(node); here && slices.Contains(ids, rep.ID) {
			own = append(own, rep.ID)
		}
	}
	return own
}

// NextReplica returns the ID that the next new replica will get. All IDs in this and earlier rings
// are lower.
func (r *Ring) NextReplica() ReplicaID { return r.nextReplica }
