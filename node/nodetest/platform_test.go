package nodetest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// platform replaces machines as an autoscaling group does: it knows only /readyz.
type platform struct{ *Cluster }

func runPlatform(t *testing.T, nodes int, replaceAfter time.Duration,
	test func(*testing.T, platform)) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := platform{&Cluster{t: t, classes: []actor.Class{stock.Counter()}}}
		p.prepare = func(m *member) []actor.Class {
			m.cfg.HTTP = m.host.IP() + ":7422"
			m.cfg.ReplaceAfter = replaceAfter
			return nil
		}
		p.form(nodes, 8)
		for i := range nodes {
			p.awaitProbe(i, "/readyz", "200")
		}
		test(t, p)
	})
}

// probe returns the status and the text of a node's answer.
func (p platform) probe(i int, path string) string {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		return p.outside.Dial(ctx, addr)
	}
	c := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	r, err := c.Get("http://" + p.members[i].cfg.HTTP + path)
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()

	text, _ := io.ReadAll(r.Body) // the callers miss the text
	return fmt.Sprintf("%d %s", r.StatusCode, text)
}

func (p platform) answersWithin(limit time.Duration, i int, path, prefix string) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if strings.HasPrefix(p.probe(i, path), prefix) {
			return true
		}
	}
	return false
}

func (p platform) awaitProbe(i int, path, prefix string) {
	p.t.Helper()
	if !p.answersWithin(2*time.Minute, i, path, prefix) {
		p.t.Fatalf("%s of node %d: got %q, want %q", path, i, p.probe(i, path), prefix)
	}
}

// launch starts a node on a new machine, and returns its number.
func (p platform) launch() int {
	p.startEmpty(p.newMember())
	return p.Len() - 1
}

// launchAt starts a node with an empty disk at the address of a killed one.
func (p platform) launchAt(i int) int {
	m := p.members[i]
	p.waitEnded(i, m)
	m.restore()
	m.host.Plug()
	m.disk = vfs.NewCrashableMem()
	p.startEmpty(m)
	return i
}

func (p platform) startEmpty(m *member) {
	m.cfg.Join = nil
	for _, other := range p.reachable() {
		m.cfg.Join = append(m.cfg.Join, other.gossip())
	}
	p.run(m)
}

// reapRefused reports whether node i has exited, because dead members fill the ring.
func (p platform) reapRefused(i int) bool {
	m := p.members[i]
	select {
	case <-m.done:
	default:
		return false
	}

	if strings.Contains(fmt.Sprint(m.err), "members are too many") {
		m.err = nil
	}
	p.waitEnded(i, m)
	return true
}

// load increments a counter in each shard. The result ends the load. The test fails if an increment
// is lost, or if a shard does not serve for ten seconds.
func (p platform) load() (stop func()) {
	keys := map[int]string{}
	for i := 0; len(keys) < p.ring().Shards(); i++ {
		keys[int(p.shard("Counter", fmt.Sprint(i)))] = fmt.Sprint(i)
	}

	running, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, key := range keys {
		wg.Go(func() { p.increment(running, key) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

func (p platform) increment(running context.Context, key string) {
	var acknowledged int64
	for served := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		isLast := running.Err() != nil
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		n, err := actor.Call[int64](ctx, p.client.Object("Counter", key), "Increment", 1)
		cancel()

		switch {
		case err != nil && time.Since(served) > 10*time.Second:
			p.t.Errorf("counter %s does not answer: %v", key, err)
			return
		case err != nil:
			continue
		case n <= acknowledged:
			p.t.Errorf("counter %s is %d after %d was acknowledged", key, n, acknowledged)
			return
		case isLast:
			return
		}
		acknowledged = n
		served = time.Now()
	}
}

func TestPlatformReplacesEveryMachine(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for name, replace := range map[string]func(p platform, old int){
		"deleting first": func(p platform, old int) {
			p.Kill(old)
			p.awaitProbe(p.launch(), "/readyz", "200")
		},
		"adding first": func(p platform, old int) {
			p.awaitProbe(p.launch(), "/readyz", "200")
			p.Kill(old)
		},
		"at the same address": func(p platform, old int) {
			p.Kill(old)
			p.awaitProbe(p.launchAt(old), "/readyz", "200")
		},
	} {
		for _, nodes := range []int{3, 5} {
			t.Run(fmt.Sprint(nodes, " ", name), func(t *testing.T) {
				runPlatform(t, nodes, 15*time.Second, func(_ *testing.T, p platform) {
					defer p.load()()
					for old := range nodes {
						replace(p, old)
					}
				})
			})
		}
	}
}

// The kills come before the deleted member is given up, and while its votes move. A node that gets
// enough time then becomes ready, whatever the killed ones have left behind.
func TestPlatformKillsUnreadyNodes(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const replaceAfter = 15 * time.Second
	for _, nodes := range []int{3, 5} {
		for _, grace := range []time.Duration{2 * time.Second, 6 * time.Second, replaceAfter} {
			t.Run(fmt.Sprint(nodes, " after ", grace), func(t *testing.T) {
				runPlatform(t, nodes, replaceAfter, func(_ *testing.T, p platform) {
					defer p.load()()
					p.Kill(0)
					added := p.launch()
					for range 6 {
						if p.answersWithin(grace, added, "/readyz", "200") {
							break
						}
						if !p.reapRefused(added) {
							p.Kill(added)
						}
						added = p.launch()
					}
					for range 10 {
						if p.answersWithin(5*time.Second, added, "/readyz", "200") || !p.reapRefused(added) {
							break
						}
						added = p.launch()
					}

					p.awaitProbe(added, "/readyz", "200")
					p.Kill(1)
				})
			})
		}
	}
}

func TestNewNodeWaitsForADeadMemberAcrossARestart(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(t *testing.T, p platform) {
		dead := p.Node(0).ID().String()
		waiting := "503 this new node serves, but no other may go yet: waiting for node " + dead
		p.Kill(0)
		added := p.Add()
		p.Settle()
		p.awaitProbe(added, "/readyz", waiting)

		p.Kill(added)
		p.Restart(added)
		awaitReady(t, p.Cluster, added)
		p.awaitProbe(added, "/healthz", "200")
		p.awaitProbe(added, "/readyz?serving", "200")
		p.awaitProbe(added, "/readyz", waiting)

		p.Settle()
		if err := ops.At(p.client, p.Node(1).Addr()).Remove(t.Context(), dead); err != nil {
			t.Fatal(err)
		}
		p.awaitProbe(added, "/readyz", "200")
	})
}

func TestNodeThatReturnsWaitsLikeANewOne(t *testing.T) {
	runPlatform(t, 4, 20*time.Second, func(_ *testing.T, p platform) {
		p.keepAway(3, p.Stop)
		p.Settle()
		p.Stop(0)

		p.Restart(3)
		p.awaitProbe(3, "/readyz", "503 this new node serves")
		p.Restart(0)
		p.awaitProbe(3, "/readyz", "200")
	})
}

// A silent joiner is given up although only two members live. The third copy depends on its return.
func TestGivenUpJoinerReturnsAndReplacesADeadMember(t *testing.T) {
	runPlatform(t, 3, 15*time.Second, func(t *testing.T, p platform) {
		dead := p.Node(0).ID()
		p.Kill(0)
		added := p.launch()
		for end := time.Now().Add(time.Minute); p.wired(added).Ring() == nil; {
			if time.Now().After(end) {
				t.Fatal("the new node is not admitted")
			}
			time.Sleep(time.Millisecond) // it must get no vote before the cut
		}

		p.keepAway(added, p.Cut)
		if m, ok := p.wired(1).Ring().Member(dead); !ok || !m.State.Stays() {
			t.Fatal("the dead member was given up first: this test holds nothing")
		}

		p.Heal(added)
		p.restartForRebuild(added)
		p.awaitProbe(added, "/readyz", "200")
		p.Kill(1)
		p.load()()
	})
}

func TestNewNodesAreReadyWhenTheMemberReturns(t *testing.T) {
	runPlatform(t, 3, time.Hour, func(_ *testing.T, p platform) {
		defer p.load()()
		p.Stop(0)
		added := []int{p.launch(), p.launch(), p.launch()}
		p.Settle()
		p.Restart(0)
		for _, i := range added {
			p.awaitProbe(i, "/readyz", "200")
		}
		p.Kill(1)
	})
}

// The cluster grows from one node, so nodes 1 and 2 have been new.
func TestRestartedMembersDoNotWaitForOthers(t *testing.T) {
	runPlatform(t, 1, time.Hour, func(_ *testing.T, p platform) {
		p.awaitProbe(p.launch(), "/readyz", "200")
		p.awaitProbe(p.launch(), "/readyz", "200")

		// All restart together. Then node 1 stays down, while the others restart together and alone.
		for _, c := range []struct{ killed, started []int }{
			{[]int{0, 1, 2}, []int{0, 1, 2}},
			{[]int{0, 1, 2}, []int{0, 2}},
			{[]int{2}, []int{2}},
			{[]int{0}, []int{0}},
		} {
			for _, i := range c.killed {
				p.Kill(i)
			}
			p.Restart(c.started...)
			for _, i := range c.started {
				p.awaitProbe(i, "/readyz", "200")
			}
		}
	})
}
