package ring

import (
	"cmp"
	"slices"
)

// balance spreads one kind of load, either replicas or ownership, evenly across the members.
// Members are identified by their index in the sorted ID list.
type balance struct {
	before [][]int // each shard's members in the current ring, owner first
	placed [][]int // each shard's members in the plan
	load   []int   // number of shards planned for each member

	allows   func(shift) bool
	distance func(shard, member int) int // measured along the hash ring
}

// shift moves a shard's replica, or its ownership, to another member.
type shift struct{ shard, from, to int }

func newBalance(before [][]int, members int, distance func(shard, member int) int) *balance {
	b := &balance{before: before, load: make([]int, members), distance: distance}
	b.placed = make([][]int, len(before))
	for s, nodes := range before {
		b.assign(s, slices.Clone(nodes))
	}
	return b
}

func (b *balance) assign(shard int, members []int) {
	for _, m := range b.placed[shard] {
		b.load[m]--
	}
	b.placed[shard] = members
	for _, m := range members {
		b.load[m]++
	}
}

// leastLoaded returns the least loaded candidate. The hash ring breaks ties.
func (b *balance) leastLoaded(shard int, candidates []int) int {
	return slices.MinFunc(candidates, func(x, y int) int {
		return cmp.Or(b.load[x]-b.load[y], b.distance(shard, x)-b.distance(shard, y))
	})
}

// level shifts load until the members differ by at most one, or no allowed shift brings them
// closer. It first tries the shifts that add no work: those back to a member already holding the
// shard, then those away from a member that has not received it yet.
func (b *balance) level() {
	b.levelWith(func(x shift) bool { return slices.Contains(b.before[x.shard], x.to) })
	b.levelWith(func(x shift) bool { return !slices.Contains(b.before[x.shard], x.from) })
	b.levelWith(func(shift) bool { return true })
}

// levelWith levels the load using only the shifts that kind accepts. Every chain lowers the sum of
// the squared loads, so the loop terminates and a level placement never changes.
func (b *balance) levelWith(kind func(shift) bool) {
	done := make([]bool, len(b.load))
	for {
		emptiest := -1
		for m, load := range b.load {
			if !done[m] && (emptiest < 0 || load < b.load[emptiest]) {
				emptiest = m
			}
		}
		if emptiest < 0 || slices.Max(b.load)-b.load[emptiest] < 2 {
			return
		}
		for _, x := range b.findChain(emptiest, kind, done) {
			b.placed[x.shard][slices.Index(b.placed[x.shard], x.from)] = x.to
			b.load[x.from]--
			b.load[x.to]++
		}
	}
}

// findChain returns the shortest chain of shifts that gives the emptiest member one more shard, at
// the expense of a member holding at least two more than it does. Each intermediate member gives up
// one shard and receives another. If no such chain exists, findChain marks every member it reached
// as done.
//
// The search must be breadth-first. A longer chain could shift the same shard twice, and two shifts
// that each respect the zones may violate them together.
func (b *balance) findChain(emptiest int, kind func(shift) bool, done []bool) (chain []shift) {
	reached := slices.Clone(done)
	reached[emptiest] = true
	gives := make([]shift, len(b.load))
	for queue := []int{emptiest}; len(queue) > 0; queue = queue[1:] {
		offers := b.bestOffers(queue[0], kind, reached)
		if len(offers) == 0 {
			continue
		}
		for _, x := range offers {
			reached[x.from], gives[x.from] = true, x
			queue = append(queue, x.from)
		}
		if best := slices.MinFunc(offers, b.compare); b.load[best.from]-b.load[emptiest] >= 2 {
			for m := best.from; m != emptiest; m = gives[m].to {
				chain = append(chain, gives[m])
			}
			return chain
		}
	}
	copy(done, reached)
	return nil
}

// bestOffers returns, for each member not in skip, its best shift to member to.
func (b *balance) bestOffers(to int, kind func(shift) bool, skip []bool) (offers []shift) {
	place := make([]int, len(b.load)) // each member's index in offers, plus 1; 0 if none
	for s, members := range b.placed {
		if slices.Contains(members, to) {
			continue
		}
		for _, from := range members {
			switch x, i := (shift{s, from, to}), place[from]-1; {
			case skip[from] || !kind(x) || !b.allows(x):
			case i < 0:
				offers = append(offers, x)
				place[from] = len(offers)
			case b.compare(x, offers[i]) < 0:
				offers[i] = x
			}
		}
	}
	return offers
}

// compare ranks shifts to the same member. It prefers the fullest source, then shifts that need no
// handover, and breaks ties by the hash ring.
func (b *balance) compare(x, y shift) int {
	return cmp.Or(b.load[y.from]-b.load[x.from], b.handovers(x)-b.handovers(y),
		b.distance(x.shard, x.to)-b.distance(y.shard, y.to))
}

func (b *balance) handovers(x shift) int {
	if before := b.before[x.shard]; len(before) > 0 && before[0] == x.from {
		return 1
	}
	return 0
}
