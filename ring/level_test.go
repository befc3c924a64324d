package ring

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func buildRing(placed [][]NodeID, replicas int) *Ring {
	r := &Ring{replicas: replicas, nextReplica: 1}
	for _, nodes := range placed {
		r.shards = append(r.shards, r.assign(nodes))
	}
	return r
}

// levelRing places r's shards on the given members, checks that the result is stable, and counts
// the moves.
func levelRing(t *testing.T, r *Ring, ids []NodeID, z Zones) (next *Ring, replicas, owners int) {
	t.Helper()
	placed, err := PlaceInZones(r, ids, z)
	if err != nil {
		t.Fatal(err)
	}
	next = buildRing(placed, r.replicas)
	if again, err := PlaceInZones(next, ids, z); !reflect.DeepEqual(again, placed) {
		t.Fatalf("a level ring changes from %v to %v, %v", placed, again, err)
	}
	for s, nodes := range placed {
		if nodes[0] != r.Owner(ShardID(s)) {
			owners++
		}
	}
	return next, r.moves(placed), owners
}

// measureGaps returns the differences in load between the fullest and the emptiest member.
func measureGaps(r *Ring, ids []NodeID) (replicas, owners int) {
	holds, owns := make([]int, len(ids)), make([]int, len(ids))
	for _, a := range r.shards {
		for i, rep := range a.Replicas {
			if m := slices.Index(ids, rep.Node); m >= 0 {
				holds[m]++
				if i == 0 {
					owns[m]++
				}
			}
		}
	}
	return slices.Max(holds) - slices.Min(holds), slices.Max(owns) - slices.Min(owns)
}

func wantLevel(t *testing.T, r *Ring, ids []NodeID) {
	t.Helper()
	if replicas, owners := measureGaps(r, ids); replicas > 1 || owners > 1 {
		t.Fatalf("%d members differ by %d replicas and %d owners", len(ids), replicas, owners)
	}
}

func TestEachJoinAndLeaveMovesOneShare(t *testing.T) {
	for _, zones := range []int{1, 3} {
		shards := slowtest.Pick(24, 384)
		ids, z := randomIDs(rand.New(rand.NewPCG(7, 7)), min(shards, 101)), Zones{}
		for i, id := range ids {
			z[id] = fmt.Sprint(i % zones)
		}
		r, _, _ := levelRing(t, placedRing(t, ids[:3], shards, Place), ids[:3], z)
		resize := func(from, to int) {
			next, replicas, owners := levelRing(t, r, ids[:to], z)
			n := max(from, to)
			share := 3 * shards / zones / z.count(ids[:n])[z[ids[n-1]]]
			if to > from && (replicas > share || n >= 100 && owners > shards/n) ||
				replicas > share+3 {
				t.Errorf("%d zones, %d to %d members: %d replicas and %d owners move", zones,
					from, to, replicas, owners)
			}
			r = next
			if to%zones == 0 || to >= 100 {
				wantLevel(t, r, ids[:to])
			}
		}
		for n := 3; n < len(ids); n++ {
			resize(n, n+1)
		}
		for n := len(ids); n > 3; n-- {
			resize(n, n-1)
		}
	}
}

// Starting from any ring, each shard ends up spread across the zones, and the nodes within each
// zone are level.
func TestZonesComeBeforeLevelling(t *testing.T) {
	for seed := range uint64(10 * *nextSeeds) {
		rng := rand.New(rand.NewPCG(seed, 9))
		all := randomIDs(rng, 14)
		placed := make([][]NodeID, 12+rng.IntN(30))
		for s := range placed {
			order := rng.Perm(5 + rng.IntN(10))
			for _, m := range order[:1+rng.IntN(5)] {
				placed[s] = append(placed[s], all[m])
			}
		}
		ids, z, zones := all[:1+rng.IntN(12)], Zones{}, 1+rng.IntN(5)
		byZone := map[string][]NodeID{}
		for _, id := range ids {
			z[id] = fmt.Sprint(rng.IntN(zones))
			byZone[z[id]] = append(byZone[z[id]], id)
		}
		r, _, _ := levelRing(t, buildRing(placed, 1+rng.IntN(5)), ids, z)
		want := slices.Sorted(maps.Values(z.count(z.spread(ids, min(r.replicas, len(ids))))))
		for s := range r.shards {
			holders := slices.DeleteFunc(slices.Clone(ids),
				func(id NodeID) bool { return !r.holds(id, ShardID(s).Group()) })
			if got := slices.Sorted(maps.Values(z.count(holders))); !slices.Equal(got, want) {
				t.Fatalf("seed %d: shard %d has %v in its zones, want %v", seed, s, got, want)
			}
		}
		for zone, members := range byZone {
			if gap, _ := measureGaps(r, members); gap > 1 {
				t.Fatalf("seed %d: the members of zone %s differ by %d replicas", seed, zone, gap)
			}
		}
		if zones == 1 {
			wantLevel(t, r, ids)
		}
	}
}

// advance runs the groups and the planner for one second.
func (c *toy) advance() []Step {
	c.now += time.Second
	for i := range c.groups {
		c.work(i)
	}
	r, steps := c.next()
	if r != nil {
		c.accept(r, "next")
	}
	return steps
}

func TestNewSequencersFinishAJoin(t *testing.T) {
	for _, n := range []int{3, slowtest.Pick(5, 11)} {
		c := zonedToy(t, 1, strings.Repeat("a", n), 48, 3)
		c.settle(1)
		c.joins = 0
		c.admitTo("a", 50)
		for range 70 {
			c.plan = NewPlanner(PlanConfig{})
			c.advance()
		}
		wantLevel(t, c.ring, c.ring.staying())
		if least := 48 * 3 / (n + 1); c.joins*10 > least*11 {
			t.Errorf("%d members: %d replicas were filled, %d would do", n, c.joins, least)
		}
	}
}

func TestFailoverMovesNoReplica(t *testing.T) {
	c := newToy(t, 1, 7, 32, 3)
	c.settle(1)
	c.joins = 0
	for _, id := range c.ring.staying() {
		c.alive[id] = false
		for range 10 {
			c.advance()
			c.plan = NewPlanner(PlanConfig{})
		}
		c.settle(1)
		wantLevel(t, c.ring, c.ring.staying())
		if c.joins != 0 {
			t.Fatalf("node %s was away, and %d replicas were filled", id, c.joins)
		}
	}
}

func TestMoreOwnersFillMoreReplicasAtOnce(t *testing.T) {
	for nodes, want := range map[int]int{3: 8, 20: 20} {
		c := zonedToy(t, 1, strings.Repeat("a", nodes), 64, 3)
		for id := range NodeID(20) {
			c.admitTo("a", 100+id)
		}
		groups := map[GroupID]bool{}
		for _, s := range c.advance() {
			if s.Kind == StepJoin {
				groups[s.Group] = true
			}
		}
		if len(groups) != want {
			t.Errorf("%d owners fill replicas of %d groups, want %d", nodes, len(groups), want)
		}
	}
}

func TestLevellingAHashedRingMovesLittle(t *testing.T) {
	rng, clusters := rand.New(rand.NewPCG(2, 2)), slowtest.Pick(1, 20)
	for _, size := range [][2]int{{3, 64}, {5, 64}, {16, 64}, {31, 64}, {100, 384}} {
		replicas, owners := 0, 0
		for range clusters {
			ids := randomIDs(rng, size[0])
			r, filled, handed := levelRing(t, placedRing(t, ids, size[1], Place), ids, nil)
			wantLevel(t, r, ids)
			replicas, owners = replicas+filled, owners+handed
		}
		replicas, owners = 100*replicas/(3*clusters*size[1]), 100*owners/(clusters*size[1])
		t.Logf("%d nodes, %d shards: %d %% of the replicas and %d %% of the owners move", size[0],
			size[1], replicas, owners)
		if replicas > 20 {
			t.Error("want at most a fifth of the replicas")
		}
	}
}

func TestEachShardMayHaveANode(t *testing.T) {
	q := NewSequencer(SequencerConfig{Alive: time.Second, ReplaceAfter: time.Hour})
	q.Committed(0, newToy(t, 1, 3, 4, 3).ring)
	if _, err := q.Admit(Member{ID: 4, Addr: "new:1"}, ""); err != nil {
		t.Error(err)
	}
}

func TestThreeFoundersNeedNoHandover(t *testing.T) {
	for _, shards := range []int{3, 6, 16, 64} {
		c := newToy(t, 1, 3, shards, 3)
		c.settle(1)
		wantLevel(t, c.ring, c.ring.staying())
		first, err := First(c.ring.cluster, c.ring.members, shards, 3)
		if err != nil || c.ring.epoch != 1 {
			t.Fatalf("%d shards: epoch %d, %v", shards, c.ring.epoch, err)
		}
		for s, a := range first.shards {
			if !sameReplicas(a.Replicas, c.ring.shards[s].Replicas) {
				t.Errorf("shard %d has %v, but was founded with %v", s, c.ring.shards[s], a)
			}
		}
	}
}
