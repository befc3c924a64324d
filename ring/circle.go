package ring

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"
)

// circle replicates the hash ring built by package consistent: every member's points, and the point
// where the search for each shard's owner starts. Placement needs a separate answer for each set of
// excluded members, and the library can exclude members only by building a new ring, which is a
// thousand times slower.
type circle struct {
	members int
	owner   []int // the member at each point, in ascending hash order
	begin   []int // each shard's starting point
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

// without returns the owners that the library would choose if the members in gone were absent. Each
// shard in turn goes to the next point clockwise whose member still has room.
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

// distancesTo returns, for each shard, the number of points between the shard and the member,
// counting clockwise. A shard ranks its candidates by this distance.
func (c circle) distancesTo(member int) []int32 {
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
