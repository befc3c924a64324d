//go:build slow

package workerstest

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

//go:embed testdata/engines.js
var enginesWorker string

const enginesProject = `{"name": "engines", "main": "worker.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "ROOMS", "class_name": "Room"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Room"]}]}`

// The same code goes from QuickJS to V8 at 10 %, to 100 % and back, while 20 children and the node
// with the table of deployments are killed.
func TestV8RolloutUnderKills(t *testing.T) {
	slowtest.Step(t, "rollout-v8")
	skipWithoutV8(t)
	dir := t.TempDir()
	save(t, dir, files{"worker.js": enginesWorker, "wrangler.json": enginesProject})
	c := startCluster(t, dir, 3, true, "lan")
	c.does("deploy")
	victim := c.owners()(deploy.TableID)
	refuge := c.All[victim.Number%3]
	histories := map[string]string{} // for rises: a room's engine in each of the deployments
	for history, count := range map[string]int{"qvvq": 4, "qqvq": 8} {
		for i := 0; count > 0; i++ {
			room := fmt.Sprint("room", i)
			if (plan.Bucket("Room", room) < 10) == (history == "qvvq") {
				histories[room], count = history, count-1
			}
		}
	}
	load := startCrowd(t, slices.Sorted(maps.Keys(histories)), c.All, refuge)
	next := func(args ...string) {
		load.begun.Add(1)
		d := c.does(append(args, "--json")...).deployed()
		if !slices.ContainsFunc(d.Without, func(name string) bool {
			return victim.Alive() || !strings.HasSuffix(name, victim.Listen)
		}) { // a node that was too slow may still run the deployment before
			load.ended.Store(load.begun.Load())
		}
		load.talks()
	}
	load.talks()
	next("deploy", immediate, "--engine", "v8", "--percent", "10")
	load.killed.Store(true)
	c.killChildren(load, 10)
	victim.Kill()
	next("deploy", immediate) // the Worker remembers its engine
	c.killChildren(load, 10)
	load.killed.Store(false)
	next("rollback")
	load.stop()

	for _, n := range c.All {
		if n != victim && !n.Alive() {
			t.Fatalf("node %d is lost: %s", n.Number, n.HowEnded())
		}
	}
	writes := load.checkFailuresMetKills(21)
	for room, history := range histories {
		if rows := checkRoom(t, refuge, room, writes); !rises(rows, writes, history) {
			t.Errorf("%s has not followed the deployments: %v", room, rows)
		}
	}
	checkReadings(t, refuge, slices.Collect(maps.Keys(histories)))
	cmdtest.EventuallyWithin(t, patience, "the children to end after the rollback",
		func() bool { return len(listChildren(c.All...)) == 0 })
}

// killChildren kills random children, and waits after each until all guests are served again.
func (c *cluster) killChildren(load *crowd, count int) {
	for range count {
		var killed child
		cmdtest.EventuallyWithin(c.t, patience, "a child to kill", func() bool {
			children := listChildren(c.All...)
			if len(children) == 0 {
				return false
			}
			killed = children[rand.N(len(children))]
			return syscall.Kill(killed.pid, syscall.SIGKILL) == nil
		})
		load.talks()
		for _, n := range c.All {
			if n.PID() == killed.parent && c.readWorkersMetric(n, "isolates_apart") > 0 {
				c.t.Fatalf("node %d keeps a suspect apart after its child was killed", n.Number)
			}
		}
	}
}

// checkFailuresMetKills allows a guest one failure for each kill, and none while crowd.killed is
// false. It returns all writes.
func (c *crowd) checkFailuresMetKills(kills int) map[string]write {
	all, failed := map[string]write{}, 0
	var longest time.Duration
	for _, g := range c.guests {
		var errs []error
		for text, w := range g.writes {
			all[text], longest = w, max(longest, w.took)
			if w.err != nil && !w.afterKill {
				c.t.Errorf("%s failed in deployments %d to %d, without a kill: %v", text, w.from,
					w.to, w.err)
			} else if w.err != nil {
				errs = append(errs, w.err)
			}
		}
		failed += len(errs)
		if len(errs) > kills {
			c.t.Errorf("%s had %d failures in %d kills: %v", g.name, len(errs), kills, errs)
		}
	}
	c.t.Logf("%d writes, of which %d failed; the longest took %v", len(all), failed,
		longest.Round(time.Millisecond))
	return all
}

// checkReadings fails unless each engine has read the values of both through each channel, and
// always found them intact.
func checkReadings(t *testing.T, via *local.Node, rooms []string) {
	t.Helper()
	seen := map[string]bool{}
	for _, channel := range []string{"storage", "argument", "result", "attachment"} {
		for _, engines := range []string{"q>q", "q>v", "v>v", "v>q"} {
			seen[channel+" "+engines] = false
		}
	}
	for _, room := range rooms {
		_, body, err := fetch(via, "", "/readings?room="+room)
		check(t, err)
		var lines []string
		check(t, json.Unmarshal([]byte(body), &lines))
		for _, line := range lines {
			if _, known := seen[line]; !known {
				t.Errorf("%s: %s", room, line)
			}
			seen[line] = true
		}
	}
	for line, ok := range seen {
		if !ok {
			t.Errorf("no room has recorded %q", line)
		}
	}
}
