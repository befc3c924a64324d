package nodetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var production = []int{0, 1, 2}

// withOldDisk runs a test on the cluster production, which has replaced node 3. The machines from
// 4 on are empty.
func withOldDisk(t *testing.T, name string, test func(c *Cluster, old ring.NodeID)) {
	t.Parallel()
	onMachines(t, 7, func(_ *testing.T, c *Cluster) {
		for _, m := range c.members {
			m.cfg.ReplaceAfter = shortAbsence
		}
		c.runNamed(name, 4, production, 0, 1, 2, 3)
		c.wantClusters([]int{0, 1, 2, 3})
		c.Settle()
		test(c, c.keepAway(3, c.Stop))
	})
}

// runToEnd runs the stopped node i with other flags, and returns what has ended it.
func (c *Cluster) runToEnd(i int, name string, seeds ...int) error {
	m := c.members[i]
	cfg := m.cfg
	wiring.ConfigOf(&cfg).Machine = m.nodeMachine()
	cfg.ClusterName = name
	cfg.Join = nil
	for _, seed := range seeds {
		cfg.Join = append(cfg.Join, c.members[seed].gossip())
	}

	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	return n.Run(ctx)
}

// wantStaysOut checks that production is as it was, and that node 3 has set so many databases aside.
func (c *Cluster) wantStaysOut(err error, cause string, aside int) {
	c.t.Helper()
	text := fmt.Sprint(err)
	if !strings.Contains(text, "cannot join the cluster again") || !strings.Contains(text, cause) ||
		errors.Is(err, node.ErrRebuild) {
		c.t.Errorf("the old disk has ended with: %v", err)
	}
	if folders := c.listFiles(3, "/data", "damaged-"); len(folders) != aside {
		c.t.Errorf("the node has set %q aside", folders)
	}
	if members := c.wired(0).Ring().Members(); len(members) != 3 {
		c.t.Errorf("production has the members %v", members)
	}
}

// wantBack starts node 3 with production's flags, as the refusals advise.
func (c *Cluster) wantBack(old ring.NodeID) {
	c.t.Helper()
	c.Restart(3)
	c.wantClusters([]int{0, 1, 2, 3})
	if c.Node(3).ID() == old {
		c.t.Error("the node has kept its ID")
	}
}

func TestOldDiskWithAnotherNameStaysOut(t *testing.T) {
	withOldDisk(t, "shop", func(c *Cluster, old ring.NodeID) {
		const cause = "--cluster-name is 'lab' here and 'shop' there"
		c.wantStaysOut(c.runToEnd(3, "lab"), cause, 0)
		c.wantStaysOut(c.runToEnd(3, "lab", 4, 5), cause, 0)
		c.wantStaysOut(c.runToEnd(3, "lab", 0), cause, 0)

		c.spoil(3, "MANIFEST")
		c.wantStaysOut(c.runToEnd(3, "lab"), cause, 0)
		c.wantBack(old)
	})
}

func TestOldDiskWithAnotherClustersSeedsStaysOut(t *testing.T) {
	slowtest.Only(t)
	withOldDisk(t, "", func(c *Cluster, old ring.NodeID) {
		c.runNamed("", 1, nil, 4)
		c.await(4)
		c.wantStaysOut(c.runToEnd(3, "", 3, 4, 5), "--join leads to", 0)

		c.spoil(3, "MANIFEST")
		c.wantStaysOut(c.runToEnd(3, "", 4), "--join leads to", 0)
		c.wantBack(old)
	})
}

// The flags change between the start that decides to return, and the one that asks for admission.
func TestDirectoryThatWasSetAsideIsCheckedAgain(t *testing.T) {
	slowtest.Only(t)
	withOldDisk(t, "shop", func(c *Cluster, old ring.NodeID) {
		if err := c.runToEnd(3, "shop", 0); !wasReplaced(err) {
			c.t.Fatalf("the node has ended with: %v", err)
		}
		c.wantStaysOut(c.runToEnd(3, "lab"), "'lab' here", 1)
		c.wantBack(old)
	})
}

func TestReplacedNodeReturnsUnlessItsFlagsObject(t *testing.T) {
	slowtest.Only(t)
	for what, flags := range map[string]struct {
		there, here string
		seeds       []int
	}{
		"its own flags":     {"shop", "shop", production},
		"no seeds":          {"shop", "shop", nil},
		"silent seeds":      {"shop", "shop", []int{5, 6}},
		"one seed is taken": {"shop", "shop", []int{4, 0}},
		"no name here":      {"shop", "", nil},
		"no name there":     {"", "shop", nil},
	} {
		t.Run(what, func(t *testing.T) {
			withOldDisk(t, flags.there, func(c *Cluster, old ring.NodeID) {
				c.runNamed("lab", 1, nil, 4)
				c.await(4)
				c.members[5].host.Unplug()
				c.runNamed(flags.here, 0, flags.seeds, 3)
				c.wantClusters([]int{0, 1, 2, 3}, []int{4})
				if c.Node(3).ID() == old {
					c.t.Error("the node has kept its ID")
				}
			})
		})
	}
}

// While the old disk runs, gossip shows it as a member of production that is named lab.
func TestOldDiskLeadsNoNewNodeIntoProduction(t *testing.T) {
	slowtest.Only(t)
	withOldDisk(t, "shop", func(c *Cluster, _ ring.NodeID) {
		c.members[6].host.Unplug()
		c.runNamed("lab", 3, []int{3, 4, 5}, 4, 5)
		for range 3 { // as under a supervisor
			c.wantStaysOut(c.runToEnd(3, "lab", 6), "'lab' here", 0)
		}
		if c.wired(4).Ring() != nil || c.wired(5).Ring() != nil {
			c.t.Error("a new node has joined production")
		}
	})
}

// Both disks have one list of seeds. Each finds its old cluster's ID at the other.
func TestOldDisksDoNotVouchForEachOther(t *testing.T) {
	slowtest.Only(t)
	withOldDisk(t, "", func(c *Cluster, _ ring.NodeID) {
		c.runNamed("", 0, production, 5)
		c.await(5)
		c.Settle()
		c.keepAway(5, c.Stop)
		c.runNamed("", 1, nil, 4)
		c.await(4)

		c.members[6].host.Unplug() // both wait for it, so they run side by side
		other := make(chan error)
		go func() { other <- c.runToEnd(5, "", 3, 4, 5, 6) }()
		c.wantStaysOut(c.runToEnd(3, "", 3, 4, 5, 6), "--join leads to", 0)
		c.wantStaysOut(<-other, "--join leads to", 0)
	})
}
