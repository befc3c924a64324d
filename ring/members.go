package ring

// members marks joining members as up once they hold their share, and removes leaving or lost
// members once they hold no replicas.
func (s *stepper) members(want [][]NodeID) {
	share, holds := map[NodeID]bool{}, map[NodeID]bool{} // nodes lacking a replica; holding one
	for g := range GroupID(len(want)) {
		a := s.n.groupRef(g)
		for _, rep := range a.Replicas {
			holds[rep.Node] = true
		}
		for _, node := range want[g] {
			if rep, there := a.On(node); !there || rep.Role != Voter {
				share[node] = true
			}
		}
	}
	kept := s.n.members[:0]
	for _, m := range s.n.members {
		switch {
		case m.State == Joining && !share[m.ID] && !s.waiting[m.ID]:
			m.State = Up
			s.steps = append(s.steps, Step{Kind: StepUp, Node: m.ID})
		case !m.State.Stays() && !holds[m.ID]:
			s.steps = append(s.steps, Step{Kind: StepForget, Node: m.ID})
			continue
		}
		kept = append(kept, m)
	}
	s.n.members = kept
}
