package ring

import "time"

// Remaining returns how many replicas are still to be filled, and how many shards are still to be
// handed to a live member. The error is that of [Planner.Wanted].
func (q *Sequencer) Remaining(now time.Duration) (replicas, handOvers int, err error) {
	f := q.Facts(now)
	want, err := q.planner.Wanted(q.current, f)
	for i, nodes := range want {
		g := GroupID(i)
		a := q.current.groupRef(g)
		for _, id := range nodes {
			if rep, there := a.On(id); !there || rep.Role != Voter {
				replicas++
			}
		}
		owner := a.Replicas[0].Node
		if reported, ok := f.Groups[g]; ok {
			owner = reported.Leader
		}
		if g != SystemGroup && owner != nodes[0] && f.Nodes[nodes[0]].Alive {
			handOvers++
		}
	}
	return replicas, handOvers, err
}
