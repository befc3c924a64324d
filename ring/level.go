package ring

import "slices"

// PlaceFor returns the nodes that should hold each shard's replicas, preferred owner first, given
// the members of future rings. Starting from r, it moves replicas and owners only until the
// members' counts differ by at most one. The hash ring decides between equally good moves.
func PlaceFor(r *Ring, members []NodeID) ([][]NodeID, error) {
	return PlaceInZones(r, members, nil)
}

// PlaceInZones is like [PlaceFor], but respects zones, provided that every member has one. Zones
// take priority over balance: each shard is spread across them as evenly as their nodes allow, even
// if members in a small zone end up with more replicas.
//
// For example, with three replicas in three zones, a departing node's replicas stay in its zone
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
		// Keep the remaining replicas in order, so that a level ring needs no step.
		for _, m := range slices.Concat(owner, l.present[s], replicas[s]) {
			if slices.Contains(replicas[s], m) && !slices.Contains(out[s], ids[m]) {
				out[s] = append(out[s], ids[m])
			}
		}
	}
	return out, nil
}

// LevelOwners takes a ring returned by [First] and spreads its owners evenly, saving a new cluster
// the handovers. It preserves the epoch and each group's replicas, because every founder derives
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

// leveler computes one placement. Members are identified by their index in ids.
type leveler struct {
	ring    *Ring
	ids     []NodeID
	zones   Zones
	present [][]int // by shard, the members holding a voter or learner, in the ring's order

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
		l.distances[member] = l.circle.distancesTo(member)
	}
	return int(l.distances[member][shard])
}

// placeReplicas returns the members that should hold each shard's replicas.
func (l *leveler) placeReplicas() [][]int {
	b := newBalance(l.present, len(l.ids), l.distance)
	for s := range l.present {
		b.assign(s, l.completeShard(s, b))
	}
	zone := make([]string, len(l.ids))
	for m, id := range l.ids {
		zone[m] = l.zones[id]
	}
	// A replica may move within its zone, or to a zone holding fewer of the shard's replicas.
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

// completeShard chooses a full set of members for shard s, spread across the zones. It keeps
// existing replicas where possible, learners first, so that a new sequencer finishes its
// predecessor's moves.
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
			next = b.leastLoaded(s, free)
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
	for s, m := range l.initialOwners() {
		if slices.Contains(replicas[s], m) {
			before[s] = []int{m}
		}
	}
	b := newBalance(before, len(l.ids), l.distance)
	for s := range before {
		if before[s] == nil {
			b.assign(s, []int{b.leastLoaded(s, replicas[s])})
		}
	}
	b.allows = func(x shift) bool { return slices.Contains(replicas[x.shard], x.to) }
	b.level()
	return b.placed
}

// initialOwners returns the owners that leveling starts from, with -1 for any owner that is not
// staying. If every member holds every shard, it uses the hash ring's owners, so that a restarted
// node gets the same shards back even from a new sequencer.
func (l *leveler) initialOwners() []int {
	if len(l.ids) <= l.ring.replicas {
		return l.circle.without(nil)
	}
	owners := make([]int, len(l.present))
	for s := range owners {
		owners[s] = slices.Index(l.ids, l.ring.Owner(ShardID(s)))
	}
	return owners
}

// isAsGoodAs reports whether r is an equally good alternative to placed: it has exactly the same
// replicas, and different owners that are spread at least as evenly.
func (r *Ring) isAsGoodAs(placed [][]NodeID) bool {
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
