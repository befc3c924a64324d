package nodetest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

type chart struct{ s *actor.State }

func (c *chart) Write(ctx context.Context) error { return c.s.Storage().Put(ctx, "k", 1) }

// ward is a cluster in which nodes fall sick.
type ward struct {
	*Cluster
	keys []string // one of each shard
}

func runWard(t *testing.T, name string, c *Cluster, test func(*testing.T, ward)) {
	slowtest.Only(t)
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c.t, c.classes = t, []actor.Class{actor.Define("Chart",
				func(_ context.Context, s *actor.State) (*chart, error) { return &chart{s}, nil })}
			w := ward{c, make([]string, 16)}
			c.form(3, len(w.keys))
			c.Settle()
			for i := 0; slices.Contains(w.keys, ""); i++ {
				w.keys[c.shard("Chart", fmt.Sprint(i))] = fmt.Sprint(i)
			}
			test(t, w)
		})
	})
}

// writeFor writes to every shard four times a second. It returns how many calls failed, and when
// the last one ended that failed or was slow.
func (w ward) writeFor(d time.Duration) (failed int, troubled time.Duration) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i, first := 0, time.Now(); time.Since(first) < d; i++ {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			began := time.Now()
			err := w.client.Object("Chart", w.keys[i%len(w.keys)]).Call(ctx, "Write", nil, nil)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed++
			}
			if err != nil || time.Since(began) > 100*time.Millisecond {
				troubled = time.Since(first)
			}
		})
		time.Sleep(time.Second / time.Duration(4*len(w.keys)))
	}
	wg.Wait()
	w.t.Logf("%d calls failed, and the trouble ended after %v", failed, troubled)
	return failed, troubled
}

// wantFinding holds that each node finds this one problem, or none if cause is "".
func (w ward) wantFinding(cause string, node int) {
	w.t.Helper()
	for _, m := range w.reachable() {
		h, err := ops.New(w.client, []string{m.listen()}, time.Minute).Health(context.Background())
		if err != nil {
			w.t.Fatal(err)
		}
		all := slices.DeleteFunc(h.Findings, func(f ops.Finding) bool { return f.Note })
		if cause == "" && len(all) == 0 {
			continue
		}
		if len(all) != 1 || all[0].Cause != cause ||
			!strings.Contains(all[0].Problem, w.Node(node).ID().String()) {
			w.t.Errorf("%s finds %+v, want %q of node %d", m.listen(), all, cause, node)
		}
	}
}

func (w ward) wantNoShards(node int, d time.Duration) {
	w.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if owned := w.wired(node).Owned(); len(owned) > 0 {
			w.t.Fatalf("the slow node owns the shards %v", owned)
		}
	}
}

func (w ward) wantRecovery(node int) {
	w.t.Helper()
	time.Sleep(25 * time.Second)
	if len(w.wired(node).Owned()) == 0 {
		w.t.Error("the node is well again, and owns nothing")
	}
	w.wantFinding("", node)
}

func TestNodeWithSlowLinksStepsAsideAndReturns(t *testing.T) {
	const ms = time.Millisecond
	for node, delay := range []time.Duration{200 * ms, 250 * ms, 400 * ms} {
		for _, step := range []time.Duration{50 * ms, delay} {
			runWard(t, fmt.Sprint(delay, " by ", step), &Cluster{}, func(t *testing.T, w ward) {
				for d := step; d < delay; d += step {
					w.SlowLinks(node, d)
					time.Sleep(100 * ms)
				}
				w.SlowLinks(node, delay)
				if _, troubled := w.writeFor(7 * time.Second); troubled > 5*time.Second {
					t.Errorf("all shards served again only after %v", troubled)
				}
				w.wantNoShards(node, 15*time.Second)
				w.wantFinding("slow-network", node)
				w.SlowLinks(node, 0)
				w.wantRecovery(node)
			})
		}
	}
}

func TestSlowNodeThatCanServeFailsNoCall(t *testing.T) {
	for _, c := range []struct {
		cause, lease string
		harm         func(*Cluster, int, time.Duration)
		by           time.Duration
	}{
		{"slow-disk", "clock", (*Cluster).SlowDisk, 800 * time.Millisecond},
		{"slow-network", "clock", (*Cluster).SlowLinks, 125 * time.Millisecond},
		{"slow-network", "quorum", (*Cluster).SlowLinks, 250 * time.Millisecond},
	} {
		runWard(t, c.cause+" "+c.lease, &Cluster{lease: c.lease}, func(t *testing.T, w ward) {
			c.harm(w.Cluster, 1, c.by/2) // one long silence would cause elections
			time.Sleep(c.by)
			c.harm(w.Cluster, 1, c.by)
			if failed, d := w.writeFor(15 * time.Second); failed > 0 || d > 14*time.Second {
				t.Error("the hand-over failed calls, or was late")
			}
			w.wantNoShards(1, 30*time.Second)
			w.wantFinding(c.cause, 1)
			c.harm(w.Cluster, 1, 0)
			w.wantRecovery(1)
		})
	}
}

// The backup's writer runs on the owner of the system shard.
func TestSlowNodeGivesUpTheSystemShard(t *testing.T) {
	runWard(t, "links", &Cluster{bucket: bucket.NewMemory()}, func(t *testing.T, w ward) {
		findWriter := func() int {
			time.Sleep(5 * time.Second)
			return slices.IndexFunc(w.members, func(m *member) bool {
				var c ops.Checkup
				b, err := w.client.Request(t.Context(), m.listen(), "checkup", nil)
				return err == nil && json.Unmarshal(b, &c) == nil && c.Backup.Writer
			})
		}
		old := findWriter()
		w.SlowLinks(old, 100*time.Millisecond)
		time.Sleep(300 * time.Millisecond)
		w.SlowLinks(old, 200*time.Millisecond)
		if next := findWriter(); next < 0 || next == old {
			t.Errorf("the writer was node %d, and is node %d", old, next)
		}
	})
}

func TestShardsStayAwayWhileAFaultComesAndGoes(t *testing.T) {
	runWard(t, "links", &Cluster{}, func(_ *testing.T, w ward) {
		w.SlowLinks(2, 200*time.Millisecond)
		time.Sleep(5 * time.Second)
		for range 5 {
			w.SlowLinks(2, 0)
			w.wantNoShards(2, 8*time.Second)
			w.SlowLinks(2, 200*time.Millisecond)
			w.wantNoShards(2, 3*time.Second)
		}
	})
}

func TestNobodyStepsAsideIfMostAreSlow(t *testing.T) {
	runWard(t, "two of three", &Cluster{}, func(t *testing.T, w ward) {
		listOwners := func() string { return fmt.Sprint(w.wired(0).Owned(), w.wired(1).Owned()) }
		before := listOwners()
		for d := time.Millisecond; d < 250*time.Millisecond; d += 40 * time.Millisecond {
			for i := range 2 {
				w.SlowLinks(i, d)
				w.SlowDisk(i, 800*time.Millisecond)
			}
			w.writeFor(3 * time.Second)
		}
		if after := listOwners(); after != before {
			t.Errorf("the shards have moved from %s to %s", before, after)
		}
		w.wantFinding("slow-network", 0)
	})
}

func TestSlowNodeCanBeReplaced(t *testing.T) {
	for name, harm := range map[string]func(*Cluster, int, time.Duration){
		"links": (*Cluster).SlowLinks, "disk": (*Cluster).SlowDisk,
	} {
		runWard(t, name, &Cluster{}, func(t *testing.T, w ward) {
			harm(w.Cluster, 2, 250*time.Millisecond)
			w.writeFor(10 * time.Second)
			w.Add()
			time.Sleep(10 * time.Second)
			id, err := admin.NodeRequest(w.Node(2).ID().String())
			w.Stop(2)
			time.Sleep(5 * time.Second)
			if err == nil {
				_, err = w.client.Request(t.Context(), w.members[0].listen(), "remove", id)
			}
			if err != nil {
				t.Fatal(err)
			}
			w.members[2].left = true
			time.Sleep(10 * time.Second)
			w.Settle()
			w.wantFinding("", 0)
		})
	}
}
