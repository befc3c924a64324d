package ring

import (
	"fmt"
	"slices"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
)

// Parameters of package consistent. Together with the hash and the form of names, they determine
// the result of Place, which must never change.
const (
	// load limits each member to ceil(load · floor(shards / members)) shards as preferred owner.
	load   = 1.25
	points = 128 // per member, on the hash ring
)

// moves counts the replicas of a placement that are not in the ring.
func (r *Ring) moves(placed [][]NodeID) (n int) {
	for s, nodes := range placed {
		for _, id := range nodes {
			if _, there := r.shards[s].On(id); !there {
				n++
			}
		}
	}
	return n
}

// Place returns the nodes for the replicas of each shard in a cluster's first ring. Replica 1 goes
// to the node that the consistent hash ring of all members gives. Replica k+1 goes to the node that
// it would give without the first k nodes. For each shard there are min(replicas, members)
// different nodes. The order of members does not matter.
//
// The result is uneven, and [PlaceFor] levels it. It must never change: founders compute it again
// at each start, and would disagree about the groups' initial voters.
//
// Place never panics. The library does for some arguments, but Place refuses those.
func Place(members []NodeID, shards, replicas int) ([][]NodeID, error) {
	ids := sorted(members)
	if err := checkPlacement(ids, shards, replicas); err != nil {
		return nil, err
	}
	return place(ids, shards, replicas), nil
}

func checkPlacement(ids []NodeID, shards, replicas int) error {
	switch {
	case len(ids) == 0:
		return fmt.Errorf("ring: no members to place shards on")
	case shards < 1 || shards > MaxShards:
		return fmt.Errorf("ring: %d shards; 1 to %d are allowed", shards, MaxShards)
	case replicas < 1 || replicas > MaxReplicas:
		return fmt.Errorf("ring: %d replicas; 1 to %d are allowed", replicas, MaxReplicas)
	case len(ids) > shards:
		return fmt.Errorf("ring: %d members are too many for %d shards: each member needs a "+
			"shard; create the cluster with at least %d shards", len(ids), shards, len(ids))
	case ids[0] == 0 || len(slices.Compact(slices.Sorted(slices.Values(ids)))) != len(ids):
		return fmt.Errorf("ring: a member's ID is zero or appears twice")
	}
	return nil
}

func sorted(members []NodeID) []NodeID {
	ids := slices.Clone(members)
	slices.Sort(ids)
	return ids
}

// place finds replica 1 of all shards with the library, and the others on a copy of its hash ring.
func place(ids []NodeID, shards, replicas int) [][]NodeID {
	members := make([]consistent.Member, len(ids))
	for i, id := range ids {
		members[i] = point(id)
	}
	c := consistent.New(members, consistent.Config{
		Hasher:            hasher{},
		PartitionCount:    shards,
		ReplicationFactor: points,
		Load:              load,
	})
	out := make([][]NodeID, shards)
	for s := range out {
		out[s] = append(make([]NodeID, 0, min(replicas, len(ids))),
			NodeID(c.GetPartitionOwner(s).(point)))
	}
	if replicas == 1 || len(ids) == 1 {
		return out
	}
	w := newCircle(ids, shards)
	for k := 1; k < min(replicas, len(ids)); k++ {
		tables := map[string][]int{} // shards by the set of nodes that they already have
		for s, nodes := range out {
			gone := fmt.Sprint(slices.Sorted(slices.Values(nodes)))
			tables[gone] = append(tables[gone], s)
		}
		for _, same := range tables {
			owners := w.without(Zones(nil).barred(ids, out[same[0]]))
			for _, s := range same {
				out[s] = append(out[s], ids[owners[s]])
			}
		}
	}
	return out
}

// point is a member under the name that the library hashes. The library appends a decimal number to
// it. The fixed width and the final "#" keep the resulting strings unique.
type point NodeID

func (p point) String() string { return fmt.Sprintf("%016x#", uint64(p)) }

type hasher struct{}

func (hasher) Sum64(b []byte) uint64 { return xxhash.Sum64(b) }
