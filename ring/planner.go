package ring

import (
	"fmt"
	"slices"
	"time"
)

// PlanConfig limits what a Planner does at a time. A zero field means the default.
type PlanConfig struct {
	// Moves is the number of groups with a replica being filled. The default is one for each node
	// that owns a shard, and at least 8.
	Moves   int
	PerNode int // replicas being filled on each node; default 4
	// Damp is the shortest time between two changes of a shard's preferred owner. It does not apply
	// to moves to a node that has joined. Default 30 s. It doubles, up to 16 times that, while a
	// shard keeps moving.
	Damp time.Duration
	// Adopt is how long a node that is not the preferred one must lead before the ring prefers it.
	// If the preferred node is dead, that happens at once. Default 3 s.
	Adopt time.Duration
	// Place returns where replicas belong if the next rings have these members. Default [PlaceFor].
	// A replacement must return the same placements, for example from a cache. It may return an
	// error until it has computed them.
	Place func(r *Ring, members []NodeID) ([][]NodeID, error)
	// PlaceInZones takes the place of Place if the members are in several zones. Default
	// [PlaceInZones].
	PlaceInZones func(r *Ring, members []NodeID, zones Zones) ([][]NodeID, error)
}

// Planner finds the next safe ring. It is a state machine without goroutines, locks or clocks: the
// same calls give the same rings. Its state only limits how often shards move, and picks one of
// several level placements, so it is safe to replace it with a new Planner.
type Planner struct {
	cfg    PlanConfig
	target target
	moved  map[GroupID]movedAt
	led    map[GroupID]ledSince
	seen   map[GroupID]seenSince
}

// target is the placement that a planner works towards.
type target struct {
	input  string // the members and their zones
	epoch  Epoch  // of the newest ring for which it holds
	shards [][]NodeID
}

// seenSince is a group's assignment, and the epoch of the ring since which the planner has seen it
// unchanged.
type seenSince struct {
	replicas []Replica
	epoch    Epoch
}

type movedAt struct {
	Damper
	from NodeID // the node preferred before
}

type ledSince struct {
	node  NodeID
	since time.Duration
}

// NewPlanner returns a planner that remembers no moves.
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

// Wanted returns where the replicas of every group belong: the system group first, then the shards.
// The first node of each is the preferred one. The error is that of PlanConfig.Place.
func (p *Planner) Wanted(r *Ring, f *Facts) ([][]NodeID, error) {
	stay := r.staying()
	zones := f.Zones.spreading(stay)
	// The target outlasts failovers. Otherwise a flapping node would be given other shards each
	// time, and their dampers would not hold them back. But a ring that has become level in another
	// way is placed again, to save the remaining hand-overs.
	input, t := fmt.Sprint(stay, zones), &p.target
	if t.input != input || t.epoch != r.epoch && r.rivals(t.shards) {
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

// minMoves is the default of PlanConfig.Moves in a small cluster.
const minMoves = 8

// limitMoves returns how many groups may fill a replica at a time. It counts owners and not
// members, because owners send the snapshots: a hundred new nodes must not swamp three old ones.
func (p *Planner) limitMoves(r *Ring) int {
	if p.cfg.Moves != 0 {
		return p.cfg.Moves
	}
	owners := map[NodeID]bool{}
	for s := range r.shards {
		owners[r.Owner(ShardID(s))] = true
	}
	return max(minMoves, len(owners))
}

// staying returns the members on which shards are placed.
func (r *Ring) staying() (stay []NodeID) {
	for _, m := range r.members {
		if m.State.Stays() {
			stay = append(stay, m.ID)
		}
	}
	return stay
}

// wantedSystem keeps the present nodes, live ones first, and adds the lowest IDs until there are
// enough.
func wantedSystem(a Assignment, stay []NodeID, f *Facts, zones Zones) []NodeID {
	// The system shard must survive the loss of a zone like any shard. Without it no node could
	// join, and no dead one could be replaced.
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

// presentSystem returns the staying nodes that have a replica of the system shard, live ones first.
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

// leads returns how long leader has led the group.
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

// mayMove reports whether a shard's preferred owner may change again, and note records a change. A
// node that has joined may take its share even of shards that moved recently, because those do not
// move back.
func (p *Planner) mayMove(g GroupID, now time.Duration) bool {
	return !p.moved[g].Holds(now)
}

func (p *Planner) note(g GroupID, from NodeID, now time.Duration) {
	p.moved[g] = movedAt{p.moved[g].Moved(now, p.cfg.Damp), from}
	delete(p.led, g) // restart the Adopt timer
}

// watch records the ring in which each group last changed. A leader's report from before that ring
// is about an older table: a replica that it does not list may have been added since. A new planner
// assumes that every group changed in the current ring, which errs on the safe side.
func (p *Planner) watch(r *Ring) {
	for g := range GroupID(len(r.shards) + 1) {
		a := r.groupRef(g)
		if old, ok := p.seen[g]; !ok || !sameReplicas(old.replicas, a.Replicas) {
			p.seen[g] = seenSince{slices.Clone(a.Replicas), r.epoch}
		}
	}
}

// sameReplicas reports whether x and y have the same replicas in the same roles. It ignores their
// order, which does not affect the group's configuration.
func sameReplicas(x, y []Replica) bool {
	return len(x) == len(y) &&
		!slices.ContainsFunc(x, func(rep Replica) bool { return !slices.Contains(y, rep) })
}
