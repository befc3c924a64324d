package ring

import (
	"fmt"
	"slices"
	"time"
)

// PlanConfig limits how much a [Planner] changes at once. Zero fields take their defaults.
type PlanConfig struct {
	// Moves limits how many groups may be filling a replica at once. The default is the number of
	// nodes that own a shard, but at least 8.
	Moves   int
	PerNode int // limit on replicas being filled per node; default 4
	// Damp is the minimum time between changes to a shard's preferred owner. It doubles while the
	// shard keeps moving, up to 16 times its value, and does not apply to moves to a newly joined
	// node. The default is 30 s.
	Damp time.Duration
	// Adopt is how long a node other than the preferred one must lead a group before the ring
	// prefers it instead. There is no delay if the preferred node is dead. The default is 3 s.
	Adopt time.Duration
	// Place returns where replicas belong, given the members of future rings. The default is
	// [PlaceFor]. A replacement must return the same placements, for example from a cache, but may
	// return an error while still computing them.
	Place func(r *Ring, members []NodeID) ([][]NodeID, error)
	// PlaceInZones is used instead of Place when the members span several zones. The default is
	// [PlaceInZones].
	PlaceInZones func(r *Ring, members []NodeID, zones Zones) ([][]NodeID, error)
}

// A Planner computes the next safe ring. It is a deterministic state machine without goroutines,
// locks or clocks. Its state serves only to limit how often shards move and to choose among equally
// level placements, so it can safely be replaced by a new Planner at any time.
type Planner struct {
	cfg    PlanConfig
	target target
	moved  map[GroupID]movedAt
	led    map[GroupID]ledSince
	seen   map[GroupID]seenSince
}

// target is the placement that a planner is working towards.
type target struct {
	input  string // the members and their zones
	epoch  Epoch  // the newest ring for which the target is valid
	shards [][]NodeID
}

// seenSince records a group's assignment and the epoch since which the planner has seen it
// unchanged.
type seenSince struct {
	replicas []Replica
	epoch    Epoch
}

type movedAt struct {
	Damper
	from NodeID // the previously preferred node
}

type ledSince struct {
	node  NodeID
	since time.Duration
}

// NewPlanner returns a planner with no record of earlier moves.
func NewPlanner(cfg PlanConfig) *Planner {
	if cfg.PerNode == 0 {
		cfg.PerNode = 4
	}
	if cfg.Damp == 0 {
		cfg.Damp = 30 * time.Second
	}
	if cfg.Adopt == 0 {
		cfg.Adopt = 3 * time.Second
	}
	if cfg.Place == nil {
		cfg.Place = PlaceFor
	}
	if cfg.PlaceInZones == nil {
		cfg.PlaceInZones = PlaceInZones
	}
	return &Planner{
		cfg:   cfg,
		moved: map[GroupID]movedAt{},
		led:   map[GroupID]ledSince{},
		seen:  map[GroupID]seenSince{},
	}
}

// Wanted returns the nodes that should hold each group's replicas, preferred owner first. The
// system group comes first, followed by the shards. Any error comes from PlanConfig.Place.
func (p *Planner) Wanted(r *Ring, f *Facts) ([][]NodeID, error) {
	stay := r.staying()
	zones := f.Zones.spreading(stay)
	// Keep the target across failovers. Otherwise a flapping node would be assigned different
	// shards each time, bypassing their dampers. But if the ring has become level in some other
	// way, recompute the target to save the remaining handovers.
	input, t := fmt.Sprint(stay, zones), &p.target
	if t.input != input || t.epoch != r.epoch && r.isAsGoodAs(t.shards) {
		shards, err := p.placeShards(r, stay, zones)
		if err != nil {
			return nil, err
		}
		t.input, t.shards = input, shards
	}
	t.epoch = r.epoch
	return append([][]NodeID{wantedSystem(r.system, stay, f, zones)}, t.shards...), nil
}

func (p *Planner) placeShards(r *Ring, stay []NodeID, zones Zones) ([][]NodeID, error) {
	if zones != nil {
		return p.cfg.PlaceInZones(r, stay, zones)
	}
	return p.cfg.Place(r, stay)
}

// minMoves is the default for PlanConfig.Moves in a small cluster.
const minMoves = 8

// moveLimit returns how many groups may fill a replica at once. It counts owners rather than
// members because owners send the snapshots: a hundred new nodes must not swamp three old ones.
func (p *Planner) moveLimit(r *Ring) int {
	if p.cfg.Moves != 0 {
		return p.cfg.Moves
	}
	owners := map[NodeID]bool{}
	for s := range r.shards {
		owners[r.Owner(ShardID(s))] = true
	}
	return max(minMoves, len(owners))
}

// staying returns the members that shards may be placed on.
func (r *Ring) staying() (stay []NodeID) {
	for _, m := range r.members {
		if m.State.Stays() {
			stay = append(stay, m.ID)
		}
	}
	return stay
}

// wantedSystem returns the nodes that should hold the system shard. It keeps the current nodes,
// live ones first, and adds the lowest IDs until there are enough.
func wantedSystem(a Assignment, stay []NodeID, f *Facts, zones Zones) []NodeID {
	// Like any other shard, the system shard must survive losing a zone. Without it, no node could
	// join and no dead node could be replaced.
	if zones != nil {
		return spreadSystem(a, stay, f, zones)
	}
	n := SystemVoters(len(stay))
	out := presentSystem(a, stay, f)
	out = out[:min(n, len(out))]
	for _, id := range stay {
		if len(out) < n && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// presentSystem returns the staying nodes that hold a system shard replica, live ones first.
func presentSystem(a Assignment, stay []NodeID, f *Facts) (out []NodeID) {
	for _, alive := range [...]bool{true, false} {
		for _, rep := range a.Replicas {
			if rep.Role != Outgoing && slices.Contains(stay, rep.Node) &&
				f.Nodes[rep.Node].Alive == alive {
				out = append(out, rep.Node)
			}
		}
	}
	return out
}

// leads returns how long leader has been leading the group.
func (p *Planner) leads(g GroupID, leader NodeID, now time.Duration) time.Duration {
	l, ok := p.led[g]
	if !ok || l.node != leader {
		p.led[g] = ledSince{leader, now}
		return 0
	}
	return now - l.since
}

func (p *Planner) forgetLeader(g GroupID, known bool) {
	if !known {
		delete(p.led, g)
	}
}

// mayMove reports whether the damper allows a shard's preferred owner to change again. A newly
// joined node may take its share regardless, even of recently moved shards, because they are not
// moving back.
func (p *Planner) mayMove(g GroupID, now time.Duration) bool {
	return !p.moved[g].Holds(now)
}

func (p *Planner) note(g GroupID, from NodeID, now time.Duration) {
	p.moved[g] = movedAt{p.moved[g].Moved(now, p.cfg.Damp), from}
	delete(p.led, g) // restart the Adopt timer
}

// watch records the epoch in which each group's assignment last changed. A leader's report from an
// earlier epoch is outdated: a replica missing from it may have been added since. To be safe, a new
// planner assumes that every group changed in the current ring.
func (p *Planner) watch(r *Ring) {
	for g := range GroupID(len(r.shards) + 1) {
		a := r.groupRef(g)
		if old, ok := p.seen[g]; !ok || !sameReplicas(old.replicas, a.Replicas) {
			p.seen[g] = seenSince{slices.Clone(a.Replicas), r.epoch}
		}
	}
}

// sameReplicas reports whether x and y contain the same replicas in the same roles. It ignores
// their order, which does not affect the group's configuration.
func sameReplicas(x, y []Replica) bool {
	return len(x) == len(y) &&
		!slices.ContainsFunc(x, func(rep Replica) bool { return !slices.Contains(y, rep) })
}
