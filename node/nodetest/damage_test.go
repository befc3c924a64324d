package nodetest

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const damagedShards = 4

// runDamaged runs a test on nodes that have their counters in tables, and scrub every 20 s.
func runDamaged(t *testing.T, nodes int, test func(*Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, classes: []actor.Class{stock.Counter()}}
		c.prepare = func(m *member) []actor.Class {
			m.cfg.ScrubEvery, m.cfg.Quarantine = 20*time.Second, 150*time.Second
			return nil
		}
		c.form(nodes, damagedShards)
		c.Settle()
		c.incrementCounters(1)
		for i := range nodes { // a start writes tables
			c.Stop(i)
			c.Restart(i)
			c.Settle()
		}
		test(c)
	})
}

func (c *Cluster) listFiles(i int, dir, part string) []string {
	names, err := c.members[i].disk.List(dir)
	if err != nil {
		c.t.Fatal(err)
	}
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, part) })
}

// spoil changes a byte in the newest file of a kind. A running node has not opened the new
// contents.
func (c *Cluster) spoil(i int, kind string) (name string) {
	disk := c.members[i].disk
	name = slices.Max(c.listFiles(i, "/data/db", kind))
	f, err := disk.Open("/data/db/" + name)
	if err != nil {
		c.t.Fatal(err)
	}
	b, errRead := io.ReadAll(f)
	b[10] ^= 0x55

	out, err := disk.Create("/data/db/"+name, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = out.Write(b)
		err = errors.Join(err, out.Sync(), out.Close())
	}
	if err := errors.Join(err, errRead, f.Close()); err != nil {
		c.t.Fatal(err)
	}
	return name
}

// restartForRebuild waits until node i asks for a restart, and does that as a supervisor would.
func (c *Cluster) restartForRebuild(i int) {
	c.t.Helper()
	m := c.members[i]
	select {
	case <-m.done:
	case <-time.After(time.Minute):
		c.t.Fatalf("node %d goes on: %s", i, c.diagnose(i))
	}
	if !errors.Is(m.err, node.ErrRebuild) {
		c.t.Fatalf("node %d has ended with %v", i, m.err)
	}

	m.cancel()
	m.n = nil
	c.Restart(i)
}

func TestScrubHasADamagedNodeRebuilt(t *testing.T) {
	slowtest.Only(t)
	runDamaged(t, 3, func(c *Cluster) {
		had := c.listReplicas(c.Node(2).ID())
		name := c.spoil(2, "MANIFEST")
		c.restartForRebuild(2)
		c.incrementCounters(2)
		<-c.Node(2).Ready()
		for g, id := range c.listReplicas(c.Node(2).ID()) {
			if id == had[g] {
				c.t.Errorf("the node is ready, and %v still has its old replica", g)
			}
		}
		c.awaitRebuilt(2, had, damagedShards+1)
		c.awaitDiagnosis(0, "rebuilt: .* once within a week.*"+name)
		if len(c.listFiles(2, "/data", "damaged-")) != 1 {
			c.t.Error("the damaged files are not kept")
		}

		c.Kill(0) // now every write needs the new replicas, and the old files are no longer spare
		c.incrementCounters(3)
		time.Sleep(150 * time.Second)
		if len(c.listFiles(2, "/data", "damaged-")) != 1 {
			c.t.Error("the damaged files went without a sound majority")
		}
		c.Restart(0)
		time.Sleep(5 * time.Second)
		if left := c.listFiles(2, "/data", "damaged-"); len(left) != 0 {
			c.t.Errorf("%v is kept after --quarantine", left)
		}
	})
}

func TestDamagedNodeWaitsForAMemberThatIsDown(t *testing.T) {
	slowtest.Only(t)
	runDamaged(t, 3, func(c *Cluster) {
		had := c.listReplicas(c.Node(2).ID())
		c.Stop(0)
		c.spoil(2, "MANIFEST")
		c.awaitDiagnosis(1, "damaged: .*MANIFEST.*start the nodes that are down")
		c.incrementCounters(2)
		time.Sleep(10 * time.Second)
		if owned := c.wired(2).Owned(); len(owned) > 0 {
			c.t.Errorf("the damaged node owns %v", owned)
		}

		c.Restart(0)
		c.restartForRebuild(2)
		c.awaitRebuilt(2, had, damagedShards+1)
		c.Kill(1)
		c.incrementCounters(3)
	})
}

func TestNoCopyIsGivenUpWithoutASoundMajority(t *testing.T) {
	slowtest.Only(t)
	for name, nodes := range map[string]int{"the only node": 1, "two of three": 3} {
		t.Run(name, func(t *testing.T) {
			runDamaged(t, nodes, func(c *Cluster) {
				damaged := []int{0, 1}[:min(nodes, 2)]
				if nodes == 3 {
					c.Stop(2) // or the first to find its damage would be rebuilt
				}
				for _, i := range damaged {
					c.spoil(i, "MANIFEST")
				}
				time.Sleep(25 * time.Second)
				if nodes == 3 {
					c.Restart(2)
				}

				c.awaitDiagnosis(0, "damaged: .*no sound majority.*restore --data NEW --survivors")
				time.Sleep(time.Minute)
				c.incrementCounters(2)
				for _, i := range damaged {
					if aside := c.listFiles(i, "/data", "damaged-"); len(aside) > 0 {
						c.t.Errorf("node %d has set %v aside", i, aside)
					}
				}
			})
		})
	}
}

func TestFailingDiskIsRebuiltOnlyThreeTimes(t *testing.T) {
	slowtest.Only(t)
	runDamaged(t, 3, func(c *Cluster) {
		for range 3 {
			had := c.listReplicas(c.Node(2).ID())
			c.spoil(2, "MANIFEST")
			c.restartForRebuild(2)
			c.awaitRebuilt(2, had, damagedShards+1)
		}
		had := c.listReplicas(c.Node(2).ID())
		c.spoil(2, "MANIFEST")
		c.awaitDiagnosis(0, "damaged: .*keeps failing.*delete the file REBUILDS")
		c.incrementCounters(2)

		c.Stop(2)
		c.members[2].wired().Machine = c.members[2].nodeMachine()
		_, err := node.New(c.members[2].cfg)
		if err == nil || !strings.Contains(err.Error(), "REBUILDS") {
			c.t.Fatalf("a start gives %v", err)
		}
		c.awaitDiagnosis(0, "damaged: .*keeps failing")
		time.Sleep(10 * time.Second)
		if text := c.diagnose(0); !strings.Contains(text, "keeps failing") ||
			strings.Contains(text, "start it again") {
			c.t.Errorf("while the node is down, doctor says:\n%s", text)
		}

		if err := c.members[2].disk.Remove("/data/REBUILDS"); err != nil {
			c.t.Fatal(err)
		}
		c.Restart(2)
		c.awaitRebuilt(2, had, damagedShards+1)
	})
}

// No read can refute what a leader knows, so the node does not wait for a second observation.
func TestNodeThatIsPutBackToAnImageIsRebuilt(t *testing.T) {
	slowtest.Only(t)
	runDamaged(t, 3, func(c *Cluster) {
		m := c.members[2]
		had := c.listReplicas(c.Node(2).ID())
		image := m.disk.CrashClone(vfs.CrashCloneCfg{})
		c.incrementCounters(2)
		c.Stop(2)

		m.disk = image
		m.wired().Machine = m.nodeMachine()
		n, err := node.New(m.cfg)
		if err == nil {
			err = n.Run(c.t.Context())
		}
		if !errors.Is(err, node.ErrRebuild) {
			c.t.Fatalf("the node has ended with %v", err)
		}

		c.Restart(2)
		c.awaitRebuilt(2, had, damagedShards+1)
		c.Kill(0)
		c.incrementCounters(3)
	})
}

func TestLastingFaultThatAllNodesShareDiscardsNothingWhenItEnds(t *testing.T) {
	slowtest.Only(t)
	runDamaged(t, 3, func(c *Cluster) {
		for i := range 3 {
			c.spoil(i, "MANIFEST")
		}
		time.Sleep(time.Minute)
		c.awaitDiagnosis(0, "damaged: .*no sound majority")

		for i := range 3 {
			c.spoil(i, "MANIFEST") // changes it back
		}
		time.Sleep(time.Minute)
		c.awaitDiagnosis(0, "^ok: true")
		c.incrementCounters(2)
	})
}
