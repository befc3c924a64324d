package verdict

import "github.com/ringfence/ringfence/ring"

// Standing is a node's membership, as others see it.
type Standing uint8

// The values of Facts.Standing.
const (
	Member   Standing = iota // or nobody has said otherwise
	Missing                  // the newest ring lacks the node, and no majority has said why
	Replaced                 // a sequencer has given it up after --replace-after
	Removed                  // it has no entry in ring.Sequencer.Replaced
)

// StandingOf returns the standing of the node self. r is the newest ring that any member has, and
// says has what the members that answered have read in their replicas of the system shard.
//
// The rule: a node counts as replaced only if a majority of the system shard's voters says so. One
// replica may lack the remove that has deleted the entry. And without a majority, the cluster could
// not admit the node, while a restore may need the data that it would set aside.
func StandingOf(r *ring.Ring, self ring.NodeID, says map[ring.NodeID]Standing) Standing {
	if _, isMember := r.Member(self); isMember {
		return Member
	}

	system, _ := r.Group(ring.SystemGroup)
	voters := system.Voters()
	votes := map[Standing]int{}
	for _, v := range voters {
		votes[says[v.Node]]++
	}

	switch {
	case 2*votes[Replaced] > len(voters):
		return Replaced
	case 2*votes[Removed] >= len(voters):
		return Removed
	}
	return Missing
}
