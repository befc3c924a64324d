package ring

import (
	"fmt"
	"slices"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
)

// Parameters for package consistent. Together with the hash function and the format of member
// names, they determine Place's result, which must never change.
const (
	// load limits each member to being the preferred owner of ceil(load · floor(shards / members))
	// shards.
	load   = 1.25
	points = 128 // points on the hash ring per member
)

// moves counts the replicas in placed that r does not contain yet.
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

// Place returns the nodes that hold each shard's replicas in a cluster's first ring. The first
// replica goes to the node chosen by a consistent-hash ring over all members, and replica k+1 to
// the node it would choose without the first k. Each shard gets min(replicas, len(members))
// distinct nodes. The order of members does not matter.
//
// The result is uneven, and [PlaceFor] levels it later. It must never change between releases:
// founders recompute it at every start, and would otherwise disagree about the groups' initial
// voters.
//
// Place never panics. It returns an error for arguments that would make the library panic.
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

// place uses the library to find each shard's first replica, and a circle to find the others.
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
		tables := map[string][]int{} // shards, grouped by the nodes already chosen for them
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

// point gives a member the name that the library hashes. The library appends a decimal number to
// the name, so the fixed width and the trailing "#" are needed to keep the resulting strings
// unique.
type point NodeID

func (p point) String() string { return fmt.Sprintf("%016x#", uint64(p)) }

type hasher struct{}

func (hasher) Sum64(b []byte) uint64 { return xxhash.Sum64(b) }
