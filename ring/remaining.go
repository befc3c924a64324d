package ring

import "time"

// Remaining returns how many replicas still need filling, and how many shards still need handing
// over to a live member. Any error comes from [Planner.Wanted].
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
