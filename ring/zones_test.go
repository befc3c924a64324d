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

// inZones assigns node i+1 to the zone named by letter i. A space means no zone.
func inZones(letters string) (ids []NodeID, z Zones) {
	z = Zones{}
	for i, name := range letters {
		ids = append(ids, NodeID(i+1))
		if name != ' ' {
			z[NodeID(i+1)] = string(name)
		}
	}
	return ids, z
}

func zonedToy(t *testing.T, seed uint64, letters string, shards, replicas int) *toy {
	c := newToy(t, seed, len(letters), shards, replicas)
	_, c.zones = inZones(letters)
	return c
}

func (c *toy) admitTo(zone string, id NodeID) {
	r, err := c.ring.Admit(Member{ID: id, Addr: "new:1"})
	if err != nil {
		c.t.Fatal(err)
	}
	c.alive[id], c.zones[id] = true, zone
	c.accept(r, "admit")
}

// fatalZone describes a zone whose loss would cost a group's actual voters their majority, or
// returns "".
func (c *toy) fatalZone() string {
	alive := c.alive
	defer func() { c.alive = alive }()
	for _, zone := range []string{"a", "b", "c"} {
		c.alive = maps.Clone(alive)
		maps.DeleteFunc(c.alive, func(id NodeID, _ bool) bool { return c.zones[id] == zone })
		for i, g := range c.groups {
			if !c.quorum(g) {
				return fmt.Sprintf("%s stops without zone %s: voters %v, zones %v", GroupID(i),
					zone, g.voters, c.zones)
			}
		}
	}
	return ""
}

// zonesTrial creates a cluster in three zones, disturbs it, and replaces a whole zone. Whenever it
// settles, the cluster must be able to survive losing any zone. The result describes where it could
// not.
func zonesTrial(t *testing.T, seed uint64) string {
	rng := rand.New(rand.NewPCG(seed, 3))
	names := []string{"a", "b", "c"}
	replicas := 3 + 2*rng.IntN(2)
	least := replicas / 2 // nodes in each zone
	var letters []byte
	for _, name := range names {
		letters = append(letters, strings.Repeat(name, least+rng.IntN(3))...)
	}
	rng.Shuffle(len(letters), func(i, j int) { letters[i], letters[j] = letters[j], letters[i] })
	c := zonedToy(t, seed, string(letters), 48, replicas)
	next := NodeID(100)
	settled := func() string {
		for _, name := range names {
			for n := c.zones.count(c.ring.staying())[name]; n < least; n++ {
				next++
				c.admitTo(name, next)
			}
		}
		c.settle(seed)
		return c.fatalZone()
	}
	if why := settled(); why != "" {
		return "after founding: " + why
	}

	c.lags = seed%2 == 0
	for range 100 {
		c.now += time.Duration(rng.IntN(3000)) * time.Millisecond
		switch n := rng.IntN(24); {
		case n == 0:
			c.zones[c.ring.members[rng.IntN(len(c.ring.members))].ID] = names[rng.IntN(3)]
		case n <= 4:
			c.zones[next+1] = names[rng.IntN(3)] // in case a node joins
			c.disturb(&next)
		}
		for range 1 + rng.IntN(30) {
			c.work(rng.IntN(len(c.groups)))
		}
		if r, _ := c.next(); r != nil {
			c.accept(r, "next")
		}
	}
	if why := settled(); why != "" {
		return "after faults: " + why
	}

	dead := names[rng.IntN(3)]
	ids := slices.DeleteFunc(c.ring.staying(), func(id NodeID) bool { return c.zones[id] != dead })
	for _, id := range ids {
		c.alive[id], c.gone[id] = false, true
	}
	for i := range c.groups {
		c.work(i) // elections
	}
	for _, id := range ids {
		r, err := c.ring.Lose(id, c.facts())
		if err != nil {
			return "with a dead zone: " + err.Error()
		}
		c.accept(r, "lose")
	}
	if rng.IntN(2) == 0 {
		c.settle(seed) // in two zones
	}
	if why := settled(); why != "" {
		return "after a zone was replaced: " + why
	}
	return ""
}

// TestZonesAgainstAModel checks that a settled cluster in three zones survives losing any of them.
func TestZonesAgainstAModel(t *testing.T) {
	slowtest.Only(t)
	for seed := range uint64(*nextSeeds / 2) {
		if why := zonesTrial(t, seed); why != "" {
			t.Fatalf("seed %d: %s", seed, why)
		}
	}
}

func TestPlacementInZones(t *testing.T) {
	for _, c := range []struct {
		zones         string
		replicas      int
		shard, system []int // replicas per zone, ascending; nil means as without zones
	}{
		{"      ", 3, nil, nil},
		{"aaaaaa", 3, nil, nil},
		{"aabbc ", 3, nil, nil},
		{"abc", 3, []int{1, 1, 1}, []int{1, 1, 1}},
		{"aaab", 3, []int{1, 2}, []int{1, 2}},
		{"aaabbb", 3, []int{1, 2}, []int{1, 2}},
		{"aabbcc", 3, []int{1, 1, 1}, []int{1, 2, 2}},
		{"aaaabc", 3, []int{1, 1, 1}, []int{1, 1, 1}},
		{"aaabbc", 5, []int{1, 2, 2}, []int{1, 2, 2}},
		{"aaaabc", 5, []int{1, 1, 3}, []int{1, 1, 1}},
		{"aabbccdd", 3, []int{1, 1, 1}, []int{1, 1, 1, 2}},
		{strings.Repeat("abc", 6), 3, []int{1, 1, 1}, []int{1, 2, 2}},
	} {
		toy := zonedToy(t, 1, c.zones, 64, c.replicas)
		f := toy.facts()
		f.Zones = nil
		plain, err := toy.plan.Wanted(toy.ring, f) // the planner remembers this one
		if err != nil {
			t.Fatal(err)
		}
		got, err := toy.plan.Wanted(toy.ring, toy.facts())
		if err != nil {
			t.Fatal(err)
		}
		if c.shard == nil {
			if !reflect.DeepEqual(got, plain) {
				t.Errorf("%q: the placement differs from that without zones", c.zones)
			}
			continue
		}
		for g, nodes := range got {
			want := c.shard
			if g == 0 {
				want = c.system
			}
			if n := slices.Sorted(maps.Values(toy.zones.count(nodes))); !slices.Equal(n, want) {
				t.Errorf("%q: %s has %v copies in its zones, want %v", c.zones, GroupID(g), n, want)
			}
		}
	}
}

// A group replacing two replicas keeps one voter in each zone, whichever learner is filled first.
func TestPromotionKeepsTheSpread(t *testing.T) {
	_, zones := inZones("abcbc")
	for _, filled := range []ReplicaID{4, 5} {
		a := &Assignment{[]Replica{{1, 1, Voter}, {2, 2, Voter}, {3, 3, Voter}, {4, 4, Learner},
			{5, 5, Learner}}}
		f := &Facts{Zones: zones, Nodes: map[NodeID]NodeFacts{}}
		for id := range zones {
			f.Nodes[id] = NodeFacts{Alive: true}
		}
		s := &stepper{f: f, zones: true}
		s.promote(1, a, []NodeID{1, 4, 5}, &GroupFacts{Leader: 1, Filled: []ReplicaID{filled},
			Active: []ReplicaID{1, 2, 3, 4, 5}})
		var voters []NodeID
		for _, rep := range a.Voters() {
			voters = append(voters, rep.Node)
		}
		if !slices.Contains(voters, NodeID(filled)) || zones.Tolerates(voters, 1) != 1 {
			t.Errorf("replica %d is filled: %v", filled, a.Replicas)
		}
	}
}

func TestZonesTolerate(t *testing.T) {
	for _, c := range []struct {
		live        string
		spare, want int
	}{
		{"abc", 1, 1}, {"aab", 1, 0}, {"ab", 0, 0}, {"a", -1, 0}, {"ab ", 1, 0}, {"   ", 1, 0},
		{"aabbc", 2, 1}, {"abcde", 2, 2}, {"aabcd", 2, 1}, {"abcd ", 2, 1}, {"abbc", 1, 0},
	} {
		if ids, z := inZones(c.live); z.Tolerates(ids, c.spare) != c.want {
			t.Errorf("%+v: %d", c, z.Tolerates(ids, c.spare))
		}
	}
}

func TestSequencerKeepsZones(t *testing.T) {
	q := NewSequencer(SequencerConfig{Alive: time.Second, ReplaceAfter: time.Hour})
	q.SetZones(Zones{1: "a", 9: "gone"})
	q.Committed(0, newToy(t, 1, 2, 16, 3).ring)
	hear := func(id NodeID, zone string, want Zones) {
		t.Helper()
		if _, err := q.Hear(0, &Report{Member: Member{ID: id}, Zone: zone}); err != nil ||
			!maps.Equal(q.Zones(), want) {
			t.Fatalf("node %d reports %q: %v, %v", id, zone, q.Zones(), err)
		}
	}
	admit := func(id NodeID, zone, refusal string) {
		t.Helper()
		_, err := q.Admit(Member{ID: id, Addr: "new:1"}, zone)
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Fatalf("node %d in %q: %v", id, zone, err)
		}
	}
	hear(1, "", Zones{1: "a"})
	hear(1, "no name", Zones{1: "a"})
	admit(3, "", "") // zones do not apply yet
	before := q.Zones()
	hear(2, "c", Zones{1: "a", 2: "c"})
	hear(2, "b", Zones{1: "a", 2: "b"})
	admit(3, "", "all members have one (a, b); start it with --zone")
	admit(3, "a/b", "want 1 to 63 letters")
	admit(2, "", "") // already a member
	admit(3, "c", "")
	if want := (Zones{1: "a", 2: "b", 3: "c"}); !maps.Equal(q.Zones(), want) || len(before) != 1 {
		t.Errorf("%v; an earlier result has become %v", q.Zones(), before)
	}
}

func TestCheckZone(t *testing.T) {
	for name, ok := range map[string]bool{
		"a": true, "eu-West.1a": true, strings.Repeat("z", 63): true, strings.Repeat("z", 64): false,
		"": false, "a b": false, "a_b": false, "a\r": false, "zürich": false, "\xff": false,
	} {
		if err := CheckZone(name); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// TestTurningZonesOn measures the fraction of replicas that move when six nodes are given zones.
func TestTurningZonesOn(t *testing.T) {
	const clusters = 20
	rng, moved := rand.New(rand.NewPCG(1, 4)), 0
	for range clusters {
		var members []Member
		zones := Zones{}
		for _, name := range "aabbcc" {
			m := Member{ID: NodeID(rng.Uint64() | 1), Addr: "a:1"}
			members, zones[m.ID] = append(members, m), string(name)
		}
		r, err := First(ClusterID{1}, members, 64, 3)
		if err != nil {
			t.Fatal(err)
		}
		placed, err := PlaceInZones(r, r.staying(), zones)
		if err != nil {
			t.Fatal(err)
		}
		moved += r.moves(placed)
	}
	share := 100 * moved / (clusters * 64 * 3)
	t.Logf("%d %% of the replicas move", share)
	if share > 25 {
		t.Error("want a quarter or less")
	}
}
