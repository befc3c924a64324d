package verdict

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// A disk that has needed MaxRebuilds within Window gets no further one. Each costs the cluster a
// transfer of all the node's data, and leaves it with a copy less meanwhile.
const (
	MaxRebuilds = 3
	Window      = 7 * 24 * time.Hour
)

// IsWornOut reports whether a disk has had all its rebuilds.
func IsWornOut(rebuilds []time.Time, now time.Time) bool {
	recent := 0
	for _, at := range rebuilds {
		if now.Sub(at).Abs() < Window { // a clock may have been far ahead
			recent++
		}
	}
	return recent >= MaxRebuilds
}

// Sound is what a sound replica says of its group: the voters that it has applied.
type Sound struct {
	Voters  []ring.ReplicaID `msgpack:"voters"`
	IsJoint bool             `msgpack:"joint,omitempty"` // they are being changed
}

// HasSoundMajority reports whether the cluster can do without the data of the node self. find
// returns nil for a replica that is not known to be sound.
//
// The rule: in each group in which the node may vote, and in the system group, the sound replicas
// of other nodes are a majority of the voters. Each acknowledged write is then on one of them, and
// they can replace the node's replica. Without that, the damaged files may have the only copy of a
// write.
func HasSoundMajority(r *ring.Ring, self ring.NodeID, find func(ring.Replica) *Sound) bool {
	if _, isMember := r.Member(self); !isMember {
		return false
	}

	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		own, here := a.On(self)
		if (g == ring.SystemGroup || here && own.Role != ring.Learner) && !canSpare(a, self, find) {
			return false
		}
	}
	return true
}

// canSpare applies the rule to each set of voters that may count in a group. The ring is ahead of
// the group: it may have a third voter that two must still let in. So the sets are those that the
// replicas have applied, and that of the ring, with and without its outgoing voters.
func canSpare(a ring.Assignment, self ring.NodeID, find func(ring.Replica) *Sound) bool {
	var sound, staying, all []ring.ReplicaID
	var sets [][]ring.ReplicaID
	for _, rep := range a.Replicas {
		if rep.Role == ring.Voter {
			staying = append(staying, rep.ID)
		}
		if rep.Role != ring.Learner {
			all = append(all, rep.ID)
		}

		s := find(rep)
		if s == nil || rep.Node == self {
			continue
		}
		if s.IsJoint {
			return false
		}
		sound = append(sound, rep.ID)
		if len(s.Voters) > 0 {
			sets = append(sets, s.Voters)
		}
	}

	for _, voters := range append(sets, staying, all) {
		kept := slices.DeleteFunc(slices.Clone(voters),
			func(id ring.ReplicaID) bool { return !slices.Contains(sound, id) })
		if 2*len(kept) <= len(voters) {
			return false
		}
	}
	return true
}
