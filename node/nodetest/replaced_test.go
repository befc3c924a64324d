package nodetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const shortAbsence = 8 * time.Second

// runImpatient runs a test on a cluster that replaces a member after shortAbsence.
func runImpatient(t *testing.T, founders, nodes int, test func(*Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, classes: []actor.Class{stock.Counter()}}
		c.prepare = func(m *member) []actor.Class {
			m.cfg.ReplaceAfter = shortAbsence
			m.cfg.Quarantine = time.Minute
			return nil
		}
		c.form(founders, 6)
		for c.Len() < nodes {
			c.Add()
		}
		c.Settle()
		c.incrementCounters(1)
		test(c)
	})
}

// keepAway applies a fault to node i until all others have forgotten it, and returns its ID. One
// that is an epoch behind would let it serve for a second under that ID.
func (c *Cluster) keepAway(i int, fault func(int)) ring.NodeID {
	c.t.Helper()
	id := c.Node(i).ID()
	fault(i)
	c.waitFor(2*time.Minute, "the node is not forgotten", func() string {
		for _, other := range c.reachable() {
			if m, ok := wiring.Of(other.n).Ring().Member(id); ok && other != c.members[i] {
				return fmt.Sprint("it is ", m.State)
			}
		}
		return ""
	})
	return id
}

// wantReturned checks that node i is a new member of the same cluster, and has kept its old data.
func (c *Cluster) wantReturned(i int, old ring.NodeID, members int) {
	c.t.Helper()
	if aside := c.listFiles(i, "/data", "damaged-"); len(aside) != 1 {
		c.t.Errorf("the node has set %q aside", aside)
	}

	c.Settle()
	n := c.Node(i)
	known, owned := wiring.Of(n).Ring().Members(), wiring.Of(n).Owned()
	if n.ID() == old || len(known) != members || len(owned) == 0 {
		c.t.Fatalf("node %v was %v, owns %v, and knows %v", n.ID(), old, owned, known)
	}
	c.incrementCounters(2)
}

// wantKeptOut starts the stopped node i, and checks that it ends with all its data in place.
func (c *Cluster) wantKeptOut(i int) {
	c.t.Helper()
	m := c.members[i]
	m.wired().Machine = m.nodeMachine()
	n, err := node.New(m.cfg)
	if err == nil {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
		defer cancel()
		err = n.Run(ctx)
	}

	text := fmt.Sprint(err)
	if !strings.Contains(text, "is no member of this cluster any more") ||
		strings.Contains(text, "restore") || errors.Is(err, node.ErrRebuild) {
		c.t.Errorf("the node has ended with: %v", err)
	}
	if aside := c.listFiles(i, "/data", "damaged-"); len(aside) > 0 {
		c.t.Errorf("the node has set %q aside", aside)
	}
}

// The first node has no --join, and would form a cluster of its own on an empty directory.
func TestReplacedNodeJoinsItsClusterAgain(t *testing.T) {
	runImpatient(t, 1, 4, func(c *Cluster) {
		old := c.keepAway(0, c.Kill)
		c.Restart(0)
		c.wantReturned(0, old, 4)

		err := ops.At(c.client, c.Node(1).Addr()).Remove(c.t.Context(), old.String())
		if !strings.Contains(fmt.Sprint(err), "is not a member") {
			c.t.Errorf("the removal of an ID that has returned gives %v", err)
		}

		c.awaitDiagnosis(1, "ok: true")
		if text := c.diagnose(1); strings.Contains(text, "rebuilt") {
			c.t.Errorf("doctor blames the disk:\n%s", text)
		}
		c.waitFor(2*time.Minute, "the old data stays", func() string {
			return strings.Join(c.listFiles(0, "/data", "damaged-"), " ")
		})
	})
}

func TestReplacedNodeReturnsWhateverHasHappenedSince(t *testing.T) {
	slowtest.Only(t)
	for name, meanwhile := range map[string]func(*Cluster){
		"its database does not open": func(c *Cluster) { c.spoil(3, "MANIFEST") },
		"all nodes have restarted": func(c *Cluster) {
			for i := range 3 {
				c.Kill(i)
			}
			c.Restart(0, 1, 2)
		},
		"all nodes that it knows have left": func(c *Cluster) {
			for i := range 3 {
				c.seeds = []string{c.members[c.Add()].gossip()}
				c.Settle()
				c.Leave(i)
			}
			c.members[3].cfg.Join = c.seeds
			c.client.Close()
			c.client = c.dial()
		},
	} {
		t.Run(name, func(t *testing.T) {
			runImpatient(t, 4, 4, func(c *Cluster) {
				old := c.keepAway(3, c.Stop)
				meanwhile(c)
				c.Restart(3)
				c.wantReturned(3, old, 4)
			})
		})
	}
}

func TestNodeThatAnOperatorHasSentAwayStaysOut(t *testing.T) {
	slowtest.Only(t)
	for name, sendAway := range map[string]func(c *Cluster, id string){
		"leave": func(c *Cluster, _ string) { c.Leave(3) },
		"remove": func(c *Cluster, id string) {
			c.keepAway(3, func(i int) {
				c.Stop(i)
				c.removeMember(0, id)
			})
		},
		"remove after the replacement": func(c *Cluster, id string) {
			c.keepAway(3, c.Stop)
			c.removeMember(0, id)
		},
		"leave while it is down": func(c *Cluster, id string) {
			c.keepAway(3, func(i int) {
				c.Stop(i)
				c.operate(0, func(o *ops.Client) error { return o.Leave(c.t.Context(), id) })
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			runImpatient(t, 4, 4, func(c *Cluster) {
				sendAway(c, c.Node(3).ID().String())
				c.wantKeptOut(3)
				c.wantKeptOut(3)
				c.spoil(3, "MANIFEST")
				c.wantKeptOut(3)
			})
		})
	}
}

func TestReplacedNodeKeepsItsDataUntilAMajorityAnswers(t *testing.T) {
	slowtest.Only(t)
	runImpatient(t, 4, 4, func(c *Cluster) {
		old := c.keepAway(3, c.Stop)
		c.Settle()
		c.spoil(3, "MANIFEST")
		c.Kill(0)
		c.Kill(1)
		c.wantKeptOut(3)

		c.Restart(0, 1)
		c.Restart(3)
		c.wantReturned(3, old, 4)
	})
}

func TestMinorityThatIsCutOffDiscardsNothingByItself(t *testing.T) {
	slowtest.Only(t)
	for name, nodes := range map[string]int{"too few remain": 3, "it is replaced": 4} {
		t.Run(name, func(t *testing.T) {
			runImpatient(t, nodes, nodes, func(c *Cluster) {
				old := c.Node(0).ID()
				c.Cut(0)
				time.Sleep(5 * shortAbsence)
				if aside := c.listFiles(0, "/data", "REBUILDS"); len(aside) > 0 {
					c.t.Error("the node has decided alone")
				}

				c.Heal(0)
				c.Settle()
				if isNew := c.Node(0).ID() != old; isNew != (nodes == 4) {
					c.t.Errorf("node %v is now %v", old, c.Node(0).ID())
				}
				c.Kill(1)
				c.incrementCounters(2)
			})
		})
	}
}

func TestDatabaseThatOpensAgainSoonIsKept(t *testing.T) {
	slowtest.Only(t)
	runImpatient(t, 3, 3, func(c *Cluster) {
		c.Stop(2)
		c.spoil(2, "MANIFEST")
		time.AfterFunc(5500*time.Millisecond, func() { c.spoil(2, "MANIFEST") }) // changes it back

		c.Restart(2)
		c.awaitDiagnosis(0, "ok: true")
		if aside := c.listFiles(2, "/data", "damaged-"); len(aside) > 0 {
			c.t.Errorf("the node has set %q aside", aside)
		}
	})
}

func TestOnlyNodeThatDoesNotOpenIsToldToStartAgainFirst(t *testing.T) {
	runImpatient(t, 1, 1, func(c *Cluster) {
		c.Stop(0)
		c.spoil(0, "MANIFEST")
		m := c.members[0]
		m.wired().Machine = m.nodeMachine()
		_, err := node.New(m.cfg)
		if text := fmt.Sprint(err); !strings.Contains(text, "start the node again; if that fails") ||
			strings.Contains(text, "export") {
			c.t.Errorf("the start gives %v", err)
		}

		c.spoil(0, "MANIFEST") // changes it back
		c.Restart(0)
		c.incrementCounters(2)
		c.awaitDiagnosis(0, "ok: true")
	})
}
