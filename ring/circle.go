package ring

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"
)

// circle is the hash ring that package consistent builds: the points of all members, and the point
// at which the search for each shard's owner begins. The library can leave out members only by
// building a new ring, which takes a thousand times as long, and each set of missing members needs
// a ring of its own.
type circle struct {
	members int
	owner   []int // member index of each point, in ascending order
	begin   []int // first point of each shard
}

func newCircle(ids []NodeID, shards int) circle {
	type spot struct {
		hash   uint64
		member int
	}
	var spots []spot
	for i, id := range ids {
		for n := range points {
			spots = append(spots, spot{hasher{}.Sum64(fmt.Appendf(nil, "%s%d", point(id), n)), i})
		}
	}
	slices.SortFunc(spots, func(a, b spot) int { return cmp.Compare(a.hash, b.hash) })
	c := circle{members: len(ids), owner: make([]int, len(spots)), begin: make([]int, shards)}
	for i, s := range spots {
		c.owner[i] = s.member
	}
	for s := range c.begin {
		key := hasher{}.Sum64(binary.LittleEndian.AppendUint64(nil, uint64(s)))
		c.begin[s] = sort.Search(len(spots), func(i int) bool { return spots[i].hash >= key })
	}
	return c
}

// without returns the owners that the library would find if some members were missing. For each
// shard in order, that is the next point clockwise whose member has room.
func (c circle) without(gone []int) []int {
	room := int(math.Ceil(float64(len(c.begin)/(c.members-len(gone))) * load))
	left := make([]int, c.members)
	for i := range left {
		left[i] = room
	}
	for _, i := range gone {
		left[i] = 0
	}
	owners := make([]int, len(c.begin))
	for s, at := range c.begin {
		for {
			if at == len(c.owner) {
				at = 0
			}
			if m := c.owner[at]; left[m] > 0 {
				left[m]--
				owners[s] = m
				break
			}
			at++
		}
	}
	return owners
}

// measureDistances returns, for each shard, how many points lie clockwise between it and a member.
// This is the shard's order of candidates.
func (c circle) measureDistances(member int) []int32 {
	var own []int
	for at, m := range c.owner {
		if m == member {
			own = append(own, at)
		}
	}
	own = append(own, own[0]+len(c.owner))
	distances := make([]int32, len(c.begin))
	for s, at := range c.begin {
		distances[s] = int32(own[sort.SearchInts(own, at)] - at)
	}
	return distances
}
