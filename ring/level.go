package ring

import "slices"

// PlaceFor returns the nodes for the replicas of each shard, the preferred owner first, if the next
// rings have these members. It starts from r, and moves replicas and owners only until members
// differ by at most one of each. Among equally good moves, the consistent hash ring decides.
func PlaceFor(r *Ring, members []NodeID) ([][]NodeID, error) {
	return PlaceInZones(r, members, nil)
}

// PlaceInZones is PlaceFor for members in zones. Zones come first: each shard is spread over them
// as evenly as their nodes allow, even if the members of a small zone get more replicas. Zones
// count only if every member has one.
//
// For example, with three replicas in three zones, a departing node's replicas stay in its zone,
// unless it was the last node there.
func PlaceInZones(r *Ring, members []NodeID, zones Zones) ([][]NodeID, error) {
	ids := sorted(members)
	if err := checkPlacement(ids, len(r.shards), r.replicas); err != nil {
		return nil, err
	}
	l := newLeveler(r, ids, zones.spreading(ids))
	replicas := l.placeReplicas()
	out := make([][]NodeID, len(replicas))
	for s, owner := range l.placeOwners(replicas) {
		// Replicas that stay keep their order, so that a level ring needs no step.
		for _, m := range slices.Concat(owner, l.present[s], replicas[s]) {
			if slices.Contains(replicas[s], m) && !slices.Contains(out[s], ids[m]) {
				out[s] = append(out[s], ids[m])
			}
		}
	}
	return out, nil
}

// LevelOwners returns the result of [First] with its owners spread evenly, which spares a new
// cluster the hand-overs. The epoch and each group's replicas stay, because every founder derives
// the groups' initial voters from First.
func LevelOwners(first *Ring) *Ring {
	l, n := newLeveler(first, first.staying(), nil), first.clone()
	n.epoch = first.epoch
	for s, owner := range l.placeOwners(l.present) {
		reps, i := n.shards[s].Replicas, slices.Index(l.present[s], owner[0])
		n.shards[s].Replicas = slices.Concat(reps[i:i+1], reps[:i], reps[i+1:])
	}
	return n
}

// leveler computes one placement. A member is its position in ids.
type leveler struct {
	ring    *Ring
	ids     []NodeID
	zones   Zones
	present [][]int // the members with a voter or learner of each shard, in the ring's order

	circle    circle
	distances [][]int32 // by member and shard; computed on demand
}

func newLeveler(r *Ring, ids []NodeID, zones Zones) *leveler {
	l := &leveler{ring: r, ids: ids, zones: zones, present: make([][]int, len(r.shards)),
		circle: newCircle(ids, len(r.shards)), distances: make([][]int32, len(ids))}
	for s, a := range r.shards {
		for _, rep := range a.Replicas {
			if m := slices.Index(ids, rep.Node); m >= 0 && rep.Role != Outgoing {
				l.present[s] = append(l.present[s], m)
			}
		}
	}
	return l
}

func (l *leveler) distance(shard, member int) int {
	if l.distances[member] == nil {
		l.distances[member] = l.circle.measureDistances(member)
	}
	return int(l.distances[member][shard])
}

// placeReplicas returns the members with a replica of each shard.
func (l *leveler) placeReplicas() [][]int {
	b := newBalance(l.present, len(l.ids), l.distance)
	for s := range l.present {
		b.assign(s, l.completeShard(s, b))
	}
	zone := make([]string, len(l.ids))
	for m, id := range l.ids {
		zone[m] = l.zones[id]
	}
	// A replica may move within its zone, or to a zone with fewer replicas of the shard.
	b.allows = func(x shift) bool {
		if zone[x.from] == zone[x.to] {
			return true
		}
		surplus := 0
		for _, m := range b.placed[x.shard] {
			switch zone[m] {
			case zone[x.from]:
				surplus++
			case zone[x.to]:
				surplus--
			}
		}
		return surplus > 0
	}
	b.level()
	return b.placed
}

// completeShard returns the right number of members for a shard, spread over the zones. It keeps
// present replicas where it can. Learners come first, so that a new sequencer finishes the moves of
// the last one.
func (l *leveler) completeShard(s int, b *balance) (members []int) {
	var keep []int
	for _, role := range [...]Role{Learner, Voter} {
		for _, m := range l.present[s] {
			if rep, _ := l.ring.shards[s].On(l.ids[m]); rep.Role == role {
				keep = append(keep, m)
			}
		}
	}
	var have []NodeID
	for range min(l.ring.replicas, len(l.ids)) {
		free := l.zones.free(l.ids, have)
		i := slices.IndexFunc(keep, func(m int) bool { return slices.Contains(free, m) })
		var next int
		if i < 0 {
			next = b.pickEmptiest(s, free)
		} else {
			next = keep[i]
		}
		members, have = append(members, next), append(have, l.ids[next])
	}
	return members
}

// placeOwners picks one of each shard's replicas as its owner.
func (l *leveler) placeOwners(replicas [][]int) [][]int {
	before := make([][]int, len(replicas))
	for s, m := range l.findOwners() {
		if slices.Contains(replicas[s], m) {
			before[s] = []int{m}
		}
	}
	b := newBalance(before, len(l.ids), l.distance)
	for s := range before {
		if before[s] == nil {
			b.assign(s, []int{b.pickEmptiest(s, replicas[s])})
		}
	}
	b.allows = func(x shift) bool { return slices.Contains(replicas[x.shard], x.to) }
	b.level()
	return b.placed
}

// findOwners returns the owners from which levelling starts, or -1 for one that does not stay. If
// every member has every shard, they are those of the hash ring. Then a restarted node gets the
// same shards back, even from a new sequencer.
func (l *leveler) findOwners() []int {
	if len(l.ids) <= l.ring.replicas {
		return l.circle.without(nil)
	}
	owners := make([]int, len(l.present))
	for s := range owners {
		owners[s] = slices.Index(l.ids, l.ring.Owner(ShardID(s)))
	}
	return owners
}

// rivals reports whether r has exactly the replicas of a placement, and other owners that are
// spread at least as evenly.
func (r *Ring) rivals(placed [][]NodeID) bool {
	have, want, differs := map[NodeID]int{}, map[NodeID]int{}, false
	excess := 0 // half the difference between the sums of the squared loads
	for s, nodes := range placed {
		if len(r.shards[s].Replicas) != len(nodes) {
			return false
		}
		owner := r.Owner(ShardID(s))
		have[owner]++
		want[nodes[0]]++
		excess += have[owner] - want[nodes[0]]
		differs = differs || owner != nodes[0]
	}
	return differs && excess <= 0 && r.moves(placed) == 0
}
