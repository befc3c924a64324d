package nodetest

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/transport/client"
)

// growFromOne returns a cluster of three nodes, whose first one has no --join.
func growFromOne(t *testing.T, b bucket.Bucket) *Cluster {
	c := &Cluster{t: t, classes: []actor.Class{stock.Counter()}, bucket: b}
	c.form(1, 4)
	c.Add()
	c.Add()
	c.Settle()
	return c
}

// replaceDisk kills node i, and starts it with an empty disk.
func (c *Cluster) replaceDisk(i int, join ...string) {
	c.Kill(i)
	c.restart([]int{i}, func(m *member) {
		m.disk, m.cfg.Join = vfs.NewCrashableMem(), join
		c.run(m)
	})
}

// foundBeside replaces the disk of node i, which then serves a cluster of its own, because that has
// a name of its own.
func (c *Cluster) foundBeside(i int) {
	c.members[i].cfg.ClusterName = "other"
	c.replaceDisk(i)
	c.members[i].cfg.ClusterName = ""
}

// launch starts the killed node i without waiting for it. With isEmpty, it has lost its disk.
func (c *Cluster) launch(i int, isEmpty bool) *member {
	m := c.members[i]
	c.waitEnded(i, m)
	m.restore()
	m.host.Plug()
	if isEmpty {
		m.disk = vfs.NewCrashableMem()
	}
	c.run(m)
	return m
}

// awaitClaim waits until m stops for another cluster, and returns the advised --join.
func (c *Cluster) awaitClaim(m *member) []string {
	c.t.Helper()
	select {
	case <-m.done:
	case <-time.After(2 * time.Minute):
		c.t.Fatal("the node serves a second cluster")
	}
	match := regexp.MustCompile(`--join (10[\d.:,]+)`).FindStringSubmatch(fmt.Sprint(m.err))
	if match == nil {
		c.t.Fatalf("the node has ended with %v", m.err)
	}
	m.err = nil // the cleanup would report it
	return strings.Split(match[1], ",")
}

// operate runs f with a client of whatever cluster node i belongs to.
func (c *Cluster) operate(i int, f func(*ops.Client) error) {
	c.t.Helper()
	addr := c.Node(i).Addr()
	cl, err := client.Dial(c.t.Context(), []string{addr}, &client.Options{Net: c.outside.Dial})
	if err == nil {
		defer cl.Close()
		err = f(ops.New(cl, []string{addr}, time.Minute))
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// diagnose returns the findings of node i, as the console and the metrics get them.
func (c *Cluster) diagnose(i int) (text string) {
	c.t.Helper()
	c.operate(i, func(o *ops.Client) error {
		h, err := o.Health(c.t.Context())
		if err != nil {
			return err
		}
		text = fmt.Sprintln("ok:", h.OK)
		for _, x := range h.Findings {
			text += fmt.Sprintf("%s: %s; %s\n", x.Cause, x.Problem, x.Advice)
		}
		return nil
	})
	return text
}

// awaitDiagnosis waits until the findings of node i match a pattern, and returns its last group.
func (c *Cluster) awaitDiagnosis(i int, pattern string) (group string) {
	c.t.Helper()
	c.waitFor(45*time.Second, fmt.Sprintf("node %d does not say %q", i, pattern), func() string {
		text := c.diagnose(i)
		if match := regexp.MustCompile(pattern).FindStringSubmatch(text); match != nil {
			group = match[len(match)-1]
			return ""
		}
		time.Sleep(time.Second) // a node repeats its answer for so long
		return text
	})
	return group
}

func (c *Cluster) removeMember(via int, id string) {
	c.t.Helper()
	c.operate(via, func(o *ops.Client) error { return o.Remove(c.t.Context(), id) })
}

func TestFounderStopsIfAnotherClusterCountsOnItsAddress(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := growFromOne(t, nil)
		c.Kill(0)
		m := c.launch(0, true)
		n := m.n
		join := c.awaitClaim(m)
		select {
		case <-n.Serving():
			t.Error("the node has served")
		default:
		}

		// A supervisor starts it again.
		if _, err := node.New(m.cfg); !strings.Contains(fmt.Sprint(err), "--join "+join[0]) {
			t.Fatalf("the second start: %v", err)
		}
		named := m.cfg
		named.ClusterName = "other"
		if n, err := node.New(named); err != nil {
			t.Errorf("with another name: %v", err)
		} else if err := n.Close(); err != nil {
			t.Error(err)
		}

		m.disk = vfs.NewCrashableMem()
		m.cfg.Join = join
		c.run(m)
		c.await(0)
		if c.wired(0).Ring().Cluster() != c.wired(1).Ring().Cluster() {
			t.Error("the advice does not lead back")
		}
	})
}

func TestFounderStopsForAClusterThatHasRemovedItsMember(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := growFromOne(t, nil)
		c.Add()
		c.Settle()
		c.Kill(0)
		c.removeMember(1, c.awaitDiagnosis(1, `node-down: node (\w+) .* command remove`))
		time.Sleep(time.Minute)

		// The first start finds connections waiting. Before the others, the port has refused them.
		m := c.launch(0, true)
		for range 5 {
			n := m.n
			c.awaitClaim(m)
			select {
			case <-n.Serving():
				t.Fatal("the node has served")
			default:
			}

			time.Sleep(17 * time.Second)
			m.disk = vfs.NewCrashableMem()
			c.run(m)
		}
		c.awaitClaim(m)
	})
}

func TestOnlyANewClusterStopsForAnother(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for away, stops := range map[time.Duration]bool{time.Minute: true, 11 * time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			c := growFromOne(t, nil)
			c.Kill(1)
			c.Kill(2)
			c.Kill(0)
			m := c.launch(0, true)
			time.Sleep(away)
			c.launch(1, false)
			c.launch(2, false)
			if stops {
				c.awaitClaim(m)
			} else {
				c.awaitDiagnosis(0, "other-cluster: .*expects a node")
			}
		})
	}
}

func TestServerThatFoundsASecondClusterIsLedBack(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := growFromOne(t, bucket.NewMemory())
		if _, err := c.bookmark(1, time.Minute); err != nil {
			t.Fatal(err)
		}
		c.foundBeside(0)
		old, second := c.wired(1).Ring().Cluster().String(), c.wired(0).Ring().Cluster().String()
		join := c.awaitDiagnosis(0, `ok: false\nother-cluster: .*`+old+`.* --join (10[\d.:]+)`)
		c.awaitDiagnosis(1, `ok: false\nother-cluster: .*`+second+`.* --join 10\.0\.0\.[23]:7421`)
		for i, other := range []string{old, second} {
			text := c.diagnose(i)
			if regexp.MustCompile(`restore|start it again`).MatchString(text) {
				t.Errorf("node %d gives harmful advice:\n%s", i, text)
			}
			if !strings.Contains(c.LogOf(0)+c.LogOf(1)+c.LogOf(2), "other="+other) {
				t.Errorf("no log names cluster %s", other)
			}
		}

		c.replaceDisk(0, join)
		c.removeMember(1, c.awaitDiagnosis(1, `ok: false\nnode-down: .* run remove (\w+)`))
		c.awaitDiagnosis(0, "ok: true")
		c.awaitDiagnosis(1, "ok: true")
	})
}

func TestSecondClusterIsReportedWhileJoinLeadsToIt(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := growFromOne(t, nil)
		c.Add()
		c.Settle()
		lost := c.Node(0).ID().String()
		c.foundBeside(0)
		c.awaitDiagnosis(1, "other-cluster: .*remove node "+lost)
		c.removeMember(1, lost)
		time.Sleep(2 * time.Minute) // longer than a contact is remembered
		c.awaitDiagnosis(0, "other-cluster: .*expects a node")
		c.awaitDiagnosis(1, "other-cluster: .*take its address out of --join")

		for i := 1; i <= 3; i++ {
			c.Stop(i)
			c.members[i].cfg.Join = nil
			c.Restart(i)
		}
		c.awaitDiagnosis(0, "ok: true")
		c.awaitDiagnosis(1, "ok: true")
	})
}

func TestFirstNodeWithJoinSurvivesTheLossOfItsDisk(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := growFromOne(t, nil)
		others := []string{c.members[1].gossip(), c.members[2].gossip()}
		c.Stop(0)
		c.members[0].cfg.Join = others
		c.Restart(0)
		c.awaitDiagnosis(0, "ok: true")
		c.replaceDisk(0, others...)
		if c.wired(0).Ring().Cluster() != c.wired(1).Ring().Cluster() {
			t.Error("the node has founded a cluster")
		}
	})
}

func TestStrayNodeRaisesNoAlert(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, stock.Counter())
		stray := c.newMember()
		c.run(stray)
		c.await(1)
		c.Stop(1)
		stray.cfg.Join = c.seeds
		c.run(stray)
		<-stray.done
		if text := c.diagnose(0); stray.err == nil || !strings.Contains(text, "ok: true") {
			t.Errorf("the stray node ended with %v, and the cluster says:\n%s", stray.err, text)
		}
		stray.err = nil // the cleanup would report it
	})
}

func TestServerThatHasLeftMayFoundACluster(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, stock.Counter())
		i := c.Add()
		c.Leave(i)
		m := c.members[i]
		m.left, m.disk, m.cfg.Join = false, vfs.NewCrashableMem(), nil
		c.run(m)
		c.await(i)
		time.Sleep(time.Minute) // each of the others dials it once more
		if text := c.diagnose(0) + c.diagnose(i); strings.Contains(text, "ok: false") {
			t.Error(text)
		}
	})
}

func TestRestoredClusterIsNotToldToJoinTheOldOne(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		b := bucket.NewMemory()
		c := growFromOne(t, b)
		if _, err := c.bookmark(1, time.Minute); err != nil {
			t.Fatal(err)
		}
		c.Kill(0)
		c.Kill(1)
		c.restart([]int{0}, func(m *member) {
			m.disk = vfs.NewCrashableMem()
			cfg := restore.Config{Data: m.cfg.Data, Bucket: b, Store: m.nodeMachine().Store}
			cfg.Store.Logger = slog.New(slog.DiscardHandler)
			if _, err := restore.Run(t.Context(), cfg); err != nil {
				t.Fatal(err)
			}
			m.cfg.Shards = 0
			c.run(m)
		})
		c.awaitDiagnosis(2, "other-cluster: .*if that cluster replaces this one, stop this one")
		c.replaceDisk(2, c.awaitDiagnosis(0,
			`other-cluster: .*stop the nodes of that cluster.* --join (10\.0\.0\.1:7421)`))
		c.awaitDiagnosis(0, "ok: true")
	})
}

// The diagnosis knows at once that a node is silent. The sequencer learns it from missing reports,
// and a new one begins by taking every member for alive. One of the victims has run the sequencer.
func TestRemoveWorksAsSoonAsItIsAdvised(t *testing.T) {
	slowtest.Only(t)
	for victim := range 4 {
		t.Run(fmt.Sprint(victim), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := growFromOne(t, nil)
				c.Add()
				c.Settle()
				via := (victim + 1) % 4
				c.Kill(victim)
				c.removeMember(via, c.awaitDiagnosis(via, `node-down: node (\w+) .* command remove`))
				c.awaitDiagnosis(via, "ok: true")
			})
		})
	}
}
