//go:build slow

package workerstest

import (
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var orderRounds = flag.Int("orders.rounds", 1, "how often to kill the owner of each store")

var orderStores = []actor.ID{
	{Class: binding.ClassD1, Key: "orders"},
	{Class: binding.ClassKV, Key: "orders.NOTES"},
	{Class: binding.ClassR2, Key: "invoices"},
	{Class: binding.ClassQueue, Key: "jobs"},
}

func deployOrders(t *testing.T, backup bool) *cluster {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/orders")))
	c := startCluster(t, dir, 3, false, "lan", func(o *local.Options) {
		o.Backup, o.Flags = backup, append(o.Flags, "--shards", "12")
	})
	deployment := c.does("deploy")
	for _, id := range orderStores {
		deployment.says(id.String())
	}
	c.does("d1", "migrations", "apply", "DB")
	return c
}

func TestStoresKeepAcknowledgedWritesThroughKills(t *testing.T) {
	t.Parallel()
	c := deployOrders(t, false)
	findOwner, load := c.owners(), startOrders(c)
	crash := func(victims ...*local.Node) {
		for _, n := range victims {
			n.Signal(syscall.SIGKILL)
		}
		for _, n := range victims {
			n.Kill() // waits for its end
			check(t, c.Start(n))
		}
		c.serving()
		load.awaitProgress()
	}
	for range *orderRounds {
		for _, id := range orderStores {
			crash(findOwner(id))
		}
		crash(c.All...)
	}
	c.checkOrders(load.finish(), math.MaxInt64, math.MaxInt64)
}

// Among other things, no row names a missing file, and no file lacks its blob.
func TestRestorePutsAllStoresAtOneInstant(t *testing.T) {
	t.Parallel()
	c := deployOrders(t, true)
	findOwner, load := c.owners(), startOrders(c)
	points := make([]struct {
		bookmark string
		from, to int64
	}, slowtest.Pick(3, 10))
	for i := range points {
		var victim *local.Node
		if i%3 == 0 {
			victim = findOwner(orderStores[i/3])
			victim.Kill()
		}
		points[i].from = load.clock.Add(1)
		points[i].bookmark = strings.TrimSpace(c.does("backup", "now").out)
		points[i].to = load.clock.Add(1)
		if victim != nil {
			check(t, c.Start(victim))
			c.serving()
		}
		load.awaitProgress()
	}
	orders := load.finish()
	check(t, c.Kill())

	for i, p := range points {
		t.Run(fmt.Sprint("point", i), func(t *testing.T) {
			dir := t.TempDir()
			out, err := program(t, dir, "restore", "--data", "node1", "--shards", "3", "--timing",
				"slow", "--from", filepath.Join(c.Dir, "backup"), "--at", p.bookmark,
				"--yes").CombinedOutput()
			if err != nil {
				t.Fatalf("cannot restore %s: %v\n%s", p.bookmark, err, out)
			}
			restored := startCluster(t, c.project, 1, false, "slow",
				func(o *local.Options) { o.Dir = dir })
			restored.checkOrders(orders, p.from, p.to)
		})
	}
}
