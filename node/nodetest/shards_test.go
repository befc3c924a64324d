package nodetest

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// otherShards differs from the default.
const otherShards = 5

// startWithOtherShards founds a cluster with a backup and a round of increments. The later starts
// of its nodes do not name the number of shards.
func startWithOtherShards(t *testing.T, nodes int) *Cluster {
	c := &Cluster{t: t, classes: []actor.Class{stock.Counter()}, bucket: bucket.NewMemory()}
	c.form(nodes, otherShards)
	for _, m := range c.members {
		m.cfg.Shards = 0
	}
	c.incrementCounters(1)
	return c
}

func (c *Cluster) wantShards(node, want int) {
	c.t.Helper()
	if got := c.wired(node).Ring().Shards(); got != want {
		c.t.Fatalf("node %d has %d shards, want %d", node, got, want)
	}
}

// The second case has more founders than the default has shards.
func TestNodesAdoptTheShardsOfTheirCluster(t *testing.T) {
	for _, expect := range []int{3, ring.DefaultShards + 1} {
		synctest.Test(t, func(t *testing.T) {
			c := startWithOtherShards(t, 3)
			for i, m := range c.members {
				c.Kill(i)
				m.cfg.BootstrapExpect = expect
			}
			c.Restart(0, 1, 2)
			c.incrementCounters(2)

			c.replaceDisk(2, c.seeds...)
			c.Add()
			c.incrementCounters(3)
			for i := range c.Len() {
				c.wantShards(i, otherShards)
			}
		})
	}
}

func TestRestoresAndStandbysKeepTheShardsOfTheBackup(t *testing.T) {
	for _, isStandby := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := startWithOtherShards(t, 1)
			if _, err := c.bookmark(0, time.Minute); err != nil {
				t.Fatal(err)
			}
			c.Kill(0)

			c.restart([]int{0}, func(m *member) {
				m.cfg.Data = "/restored"
				cfg := restore.Config{Data: m.cfg.Data, Bucket: c.bucket,
					Store: m.nodeMachine().Store}
				cfg.Store.Logger = slog.New(slog.DiscardHandler)
				if isStandby {
					followOnce(t, cfg)
				}
				if _, err := restore.Run(t.Context(), cfg); err != nil {
					t.Fatal(err)
				}
				c.run(m)
			})

			c.client.Close()
			c.client = c.dial()
			c.wantShards(0, otherShards)
			c.incrementCounters(2)
		})
	}
}

func followOnce(t *testing.T, cfg restore.Config) {
	standby, err := restore.OpenStandby(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	_, err = standby.Advance(t.Context())
	if err := errors.Join(err, standby.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestNodeBeyondTheShardsLearnsTheWayToMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 2, 2, stock.Counter())
		m := c.newMember()
		m.cfg.Join = c.seeds
		c.run(m)
		<-m.done

		if !strings.Contains(fmt.Sprint(m.err), "restore --shards 12") {
			t.Errorf("the third node ends with %v", m.err)
		}
		m.err = nil // the cleanup would report it
	})
}
