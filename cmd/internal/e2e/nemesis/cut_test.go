//go:build linux && slow

package nemesis

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
)

// Times of `--timing lan`, the default: the longest election timeout, and the length of a promise,
// on which `--lease clock` rests.
const (
	electionTimeout = 800 * time.Millisecond
	promise         = 400 * time.Millisecond
)

// silentLimit is the longest outage of a counter if its owner is also cut off from clients. They
// notice after 1.25 seconds, and the machine is busy.
const silentLimit = 2500 * time.Millisecond

func cutLengths() []time.Duration {
	if *long {
		return []time.Duration{10 * time.Second, 90 * time.Second, 5 * time.Minute}
	}
	return []time.Duration{10 * time.Second}
}

// TestCut cuts off the node that owns the most, in several ways, and heals the network again.
func TestCut(t *testing.T) {
	needsNemesis(t)
	// by default a node that is gone for five minutes is given up
	c := startCluster(t, 3, 64, "--replace-after", "15m")
	for _, d := range cutLengths() {
		t.Run("nodes "+d.String(), func(t *testing.T) { cutFromNodes(t, c, d, promise) })
		t.Run("all "+d.String(), func(t *testing.T) {
			cutWith(t, c, "cut", d, func(others []string) rig.Rules {
				others = append(others, clientIP)
				return rig.Rules{In: others, Out: others}
			})
		})
	}
	t.Run("deaf 10s", func(t *testing.T) {
		cutWith(t, c, "one-way cut", 10*time.Second, func(others []string) rig.Rules {
			return rig.Rules{In: others}
		})
	})
	t.Run("mute 10s", func(t *testing.T) {
		cutWith(t, c, "one-way cut", 10*time.Second, func(others []string) rig.Rules {
			return rig.Rules{Out: others}
		})
	})
}

// TestReset makes a node's firewall reset the TCP connections of the other nodes. Gossip still
// works and reports no problem. Then all open connections of nodes and clients fall silent for
// good, as after a firewall has lost its state, while new ones work.
func TestReset(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	t.Run("refused", func(t *testing.T) {
		cutWith(t, c, "reset", 10*time.Second, func(others []string) rig.Rules {
			return rig.Rules{In: others, Refuse: true}
		})
	})
	t.Run("half-open", func(t *testing.T) {
		cutWith(
			t, c, "half-open connections", 10*time.Second,
			func(others []string) rig.Rules {
				return rig.Rules{In: append(others, clientIP), Open: true}
			},
		)
	})
}

// TestCutQuorum cuts off owners whose leases use no clock. This is the most important cut: no read
// may be answered that begins after it.
func TestCutQuorum(t *testing.T) {
	needsNemesis(t)
	cutFromNodes(t, startCluster(t, 3, 64, "--lease", "quorum"), 10*time.Second, 0)
}

func (c *cluster) others(p *process) (ips []string) {
	for _, n := range c.nodes {
		if n != p {
			ips = append(ips, nodeIP(n.number))
		}
	}
	return ips
}

// cutFromNodes cuts a node off from the others but not from clients, and has clients that reach
// only that node. It may answer reads as long as its lease lasts: the history shows that no other
// node answers writes before that.
func cutFromNodes(t *testing.T, c *cluster, d, lease time.Duration) {
	u := startUser(t, c)
	victim, keys := u.busiest()
	outsider := u.startOutsider(victim, keys)
	prober := u.startProber(victim, keys)
	u.more(4 * counters)
	others := c.others(victim)
	changes := u.watchFailovers(victim)
	from := now()
	victim.filter(t, rig.Rules{In: others, Out: others})
	cut := now()
	pass(t, d)
	u.more(counters)
	changes.wantAtMostOne(t)
	healing := now()
	u.fault("cut", from, keys)
	victim.filter(t, rig.Rules{})
	whole := c.waitWhole(t, 30*time.Second)
	u.more(2 * counters)
	u.judgeOutsider(u.endOutsider(outsider), cut, lease, healing)
	u.judgeProber(prober.end(t), cut, lease, healing)
	v := u.finish()
	remark(t, "whole %v after healing", ms(whole))
	v.wantOutages(t, 2*time.Second)
}

// judgeOutsider checks that a lone node answers nothing after its lease, and refuses calls quickly.
func (u *user) judgeOutsider(ops []op, cut, lease, healing time.Duration) {
	t := u.t
	t.Helper()
	before, failed := 0, 0
	var caught time.Duration // how long the last call in progress at the cut took after it
	for _, o := range ops {
		switch {
		case o.End < cut && o.ok():
			before++
		case o.Start < cut:
			caught = max(caught, o.End-cut)
		case o.ok() && (o.Start > cut+lease || !o.Get && o.Start > cut) && o.End < healing:
			u.violation(
				"a node that is cut off answered %d to a call of counter %d that began %v after the cut",
				o.Value, o.Key, o.Start-cut,
			)
		case !o.ok() && o.Start < healing:
			failed++
		}
	}
	if before == 0 || failed == 0 {
		t.Errorf(
			"the client of the node that is cut off had %d calls answered before and %d refused after: nothing is shown",
			before, failed,
		)
	}
	remark(
		t,
		"the client of the cut-off node: %d answered before, %d refused after; those under way at the cut ended within %v",
		before, failed, ms(caught),
	)
}

// cutWith drops packets between the busiest node and the others, as its rules say.
func cutWith(t *testing.T, c *cluster, kind string, d time.Duration,
	f func(others []string) rig.Rules) {
	u := startUser(t, c)
	victim, keys := u.busiest()
	changes := u.watchFailovers(victim)
	from := now()
	victim.filter(t, f(c.others(victim)))
	pass(t, d)
	u.more(counters)
	changes.wantAtMostOne(t)
	u.fault(kind, from, keys)
	victim.filter(t, rig.Rules{})
	whole := c.waitWhole(t, 30*time.Second)
	u.more(2 * counters)
	v := u.finish()
	remark(t, "whole %v after healing", ms(whole))
	v.wantOutages(t, silentLimit)
}

// TestCutUDP cuts off gossip: no shard may move, and callers may notice nothing. It has its own
// cluster, because for minutes after other cuts, shards go back to their preferred owners.
func TestCutUDP(t *testing.T) {
	needsNemesis(t)
	if *encrypted {
		t.Skip("with TLS, gossip uses no UDP")
	}
	c := startCluster(t, 3, 64)
	c.waitSettled(t, time.Minute)
	u := startUser(t, c)
	victim, keys := u.busiest()
	before := u.tokens()
	from := now()
	others := c.others(victim)
	victim.filter(t, rig.Rules{In: others, Out: others, UDPOnly: true})
	pass(t, 10*time.Second)
	u.fault("UDP cut", from, keys)
	after := u.tokens()
	victim.filter(t, rig.Rules{})
	whole := c.waitWhole(t, 30*time.Second)
	u.more(2 * counters)
	v := u.finish()
	remark(t, "whole %v after healing", ms(whole))
	if !maps.Equal(before, after) {
		t.Errorf("owners changed while UDP was cut:\nbefore %v\nafter  %v", before, after)
	}
	v.wantNoFailure(t, electionTimeout)
}

// TestCutPart cuts off some pairs of five nodes, so that each node reaches different ones. Every
// shard has two replicas that reach each other, so each shard goes on.
func TestCutPart(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 5, 64)
	for _, shape := range []struct {
		name  string
		pairs [][2]int // indexes into c.nodes: the second receives nothing from the first
	}{
		// the third node reaches all others
		{"bridge", both([][2]int{{0, 3}, {0, 4}, {1, 3}, {1, 4}})},
		{"ring", both([][2]int{{0, 2}, {0, 3}, {1, 3}, {1, 4}, {2, 4}})},
		{"one link", both([][2]int{{0, 1}})},
		{"one link, one way", [][2]int{{0, 1}}},
	} {
		t.Run(shape.name, func(t *testing.T) {
			u := startUser(t, c)
			before := u.tokens()
			from := now()
			deaf := map[int][]string{}
			for _, p := range shape.pairs {
				deaf[p[1]] = append(deaf[p[1]], nodeIP(c.nodes[p[0]].number))
			}
			for i, ips := range deaf {
				c.nodes[i].filter(t, rig.Rules{In: ips})
			}
			pass(t, 10*time.Second)
			u.more(2 * counters)
			u.fault(shape.name, from, everything())
			for i := range deaf {
				c.nodes[i].filter(t, rig.Rules{})
			}
			whole := c.waitWhole(t, 30*time.Second)
			after := u.tokens()
			u.more(2 * counters)
			v := u.finish()
			changed := 0
			for key := range before {
				if before[key] != after[key] {
					changed++
				}
			}
			remark(
				t,
				"whole %v after healing; %d of %d counters have another owner or token than before",
				ms(whole), changed, counters,
			)
			v.wantOutages(t, partLimit)
		})
	}
}

// TestCutAll cuts all nodes off from each other: none may answer a write, and nothing is lost.
func TestCutAll(t *testing.T) {
	needsNemesis(t)
	c := startCluster(t, 3, 64)
	u := startUser(t, c)
	from := now()
	for _, p := range c.nodes {
		p.filter(t, rig.Rules{In: c.others(p)})
	}
	cut := now()
	pass(t, 10*time.Second)
	healing := now()
	for _, p := range c.nodes {
		p.filter(t, rig.Rules{})
	}
	whole := c.waitWhole(t, 30*time.Second)
	u.more(2 * counters)
	u.fault("every node cut off", from, everything())
	u.judges = append(u.judges, func(ops []op) {
		for _, o := range ops {
			if o.ok() && (o.Start > cut+promise || !o.Get && o.Start > cut) && o.End < healing {
				u.violation(
					"a node that is alone answered %d to a call of counter %d that began %v after the cut",
					o.Value, o.Key, ms(o.Start-cut),
				)
			}
		}
	})
	u.finish()
	remark(t, "whole %v after healing", ms(whole))
}

// partLimit is three election timeouts, plus some time for a busy machine: a replica without a
// majority may first have to notice that.
const partLimit = 3*electionTimeout + 600*time.Millisecond

// both returns the pairs in both directions.
func both(pairs [][2]int) [][2]int {
	for _, p := range pairs {
		pairs = append(pairs, [2]int{p[1], p[0]})
	}
	return pairs
}

// everything returns all counters.
func everything() []int {
	keys := make([]int, counters)
	for i := range keys {
		keys[i] = i
	}
	return keys
}

func (v verdict) wantOutages(t *testing.T, limit time.Duration) {
	t.Helper()
	wantWithin(t, "the longest outage of a counter", quantile(v.sortedOutages(), 1), limit)
}

// remark adds a line to the table.
func remark(t *testing.T, format string, args ...any) {
	t.Helper()
	s := fmt.Sprintf(format, args...)
	t.Log(s)
	report.add(row{name: scenario(t), remark: s})
}
