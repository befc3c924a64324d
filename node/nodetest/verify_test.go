package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// verified runs the verification on a running cluster, which must succeed.
func verified(t *testing.T, c *nodetest.Cluster, when string) *ops.Verification {
	t.Helper()
	v, err := admin.VerifyCluster(t.Context(), c.Client(), "", nil)
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	if !v.OK {
		t.Fatalf("%s:\n%s", when, strings.Join(v.Violations, "\n"))
	}
	return v
}

func groupOf(v *ops.Verification, name string) ops.VerifiedGroup {
	i := slices.IndexFunc(v.Groups, func(g ops.VerifiedGroup) bool { return g.Group == name })
	if i < 0 {
		return ops.VerifiedGroup{}
	}
	return v.Groups[i]
}

// No time passes between the last write and the verification, and no further write follows.
func TestVerifyComparesTheLastWrites(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, tallies())
		for n := range int64(20) {
			add(t, c, "a", n+1)
		}

		name := fmt.Sprintf("shard-%d", wiring.Of(c.Node(0)).Ring().ShardOf("Tally", "a"))
		g := groupOf(verified(t, c, "after the writes"), name)
		if g.Copies != 3 || g.Batches < 20 || g.EqualTo != g.Last {
			t.Errorf("not compared to its end: %+v", g)
		}

		time.Sleep(time.Second)
		began := time.Now()
		verified(t, c, "at rest")
		if took := time.Since(began); took >= time.Second/2 {
			t.Errorf("equal replicas took %v", took)
		}
	})
}

// Owners are killed, cut off, stopped and moved; a node is added and another removed. The replicas'
// records show every change of owner, and agree.
func TestVerify(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, tallies())
		name := fmt.Sprintf("shard-%d", wiring.Of(c.Node(0)).Ring().ShardOf("Tally", "a"))
		n := int64(0)
		more := func(times int) {
			for range times {
				n++
				add(t, c, "a", n)
			}
		}
		more(5)
		v := verified(t, c, "at first")
		if g := groupOf(v, name); g.Copies != 3 || g.Expected != 3 || g.Batches < 5 ||
			g.Tokens == 0 || g.From != 1 ||
			g.Since == "" {
			t.Errorf("%+v", g)
		}
		if s := groupOf(v, "system"); s.Copies != 3 || s.Batches == 0 || v.Rings.To == 0 ||
			len(v.Nodes) != 3 {
			t.Errorf("%+v, rings %+v, nodes %v", s, v.Rings, v.Nodes)
		}
		before := groupOf(v, name).Tokens
		const rounds = 4
		for i := range rounds {
			owner := c.Owner("Tally", "a")
			switch i % 4 {
			case 0:
				c.Kill(owner)
			case 1:
				c.Cut(owner)
			case 2:
				c.Stop(owner)
			case 3:
				c.Move("Tally", "a")
			}
			more(3)
			during := verified(t, c, fmt.Sprintf("round %d", i))
			if i%4 < 3 &&
				!slices.ContainsFunc(during.Unchecked, func(s string) bool {
					return strings.Contains(s, "node ")
				}) {
				t.Errorf("round %d: a node is away, and that is not said: %q", i, during.Unchecked)
			}
			switch i % 4 {
			case 0, 2:
				c.Restart(owner)
			case 1:
				c.Heal(owner)
			}
			more(3)
		}
		c.Add()
		c.Settle()
		more(3)
		time.Sleep(5 * time.Second) // now all copies have a common index at their ends
		v = verified(t, c, "in the end")
		g := groupOf(v, name)
		if g.Tokens < before+rounds || g.Batches < uint64(n) || g.Copies != g.Expected {
			t.Errorf("%d calls, %d takings-over: %+v", n, rounds, g)
		}
		for _, g := range v.Groups {
			if g.EqualTo != g.Last || g.Last == 0 {
				t.Errorf("not compared to its end: %+v", g)
			}
		}
		if len(v.Nodes) != 4 || v.Rings.To <= 1 {
			t.Errorf("%+v %+v", v.Nodes, v.Rings)
		}
	})
}
