package nodetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/replica"
)

const (
	shortDrain = 5 * time.Second
	hasLeft    = "this node has left the cluster"
	justStops  = "this node just stops"
)

// runLeaving runs a test on three founders and further nodes, all with --leave-on-stop.
func runLeaving(t *testing.T, nodes int, test func(platform)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := platform{&Cluster{t: t, classes: []actor.Class{stock.Counter(), granaryClass}}}
		p.prepare = func(m *member) []actor.Class {
			m.cfg.HTTP = m.host.IP() + ":7422"
			m.cfg.ClusterName = "shop"
			m.cfg.LeaveOnStop = true
			m.cfg.DrainTimeout = shortDrain
			m.cfg.SnapshotRate = replica.ChunkBytes
			return nil
		}
		p.form(3, 8)
		p.incrementCounters(1)
		for p.Len() < nodes {
			p.launch()
		}
		p.awaitAllReady()
		test(p)
	})
}

func (p platform) awaitAllReady() {
	p.t.Helper()
	for i := range p.members {
		if p.Node(i) != nil {
			p.awaitProbe(i, "/readyz", "200")
		}
	}
}

// stopTogether stops nodes, lets each finish its stop, and returns how long that has taken.
func (p platform) stopTogether(nodes ...int) time.Duration {
	p.t.Helper()
	began := time.Now()
	for _, i := range nodes {
		p.members[i].cancel()
	}
	for _, i := range nodes {
		select {
		case <-p.members[i].done:
		case <-time.After(5 * time.Minute):
		}
		p.waitEnded(i, p.members[i])
	}
	return time.Since(began)
}

func (p platform) wantLogged(text string, nodes ...int) {
	p.t.Helper()
	for _, i := range nodes {
		if !strings.Contains(p.LogOf(i), text) {
			p.t.Errorf("node %d has not logged %q", i, text)
		}
	}
}

func (p platform) wantMembers(n int) {
	p.t.Helper()
	p.Settle()
	members := p.ring().Members()
	isChanging := func(m ring.Member) bool { return m.State != ring.Up }
	if len(members) != n || slices.ContainsFunc(members, isChanging) {
		p.t.Fatalf("the members are %v, want %d", members, n)
	}
}

func TestDoublingAndDeletingLosesNothing(t *testing.T) {
	for name, waves := range map[string][][]int{
		"one at a time": {{0}, {1}, {2}},
		"all at once":   {{0, 1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			if len(waves) > 1 {
				slowtest.Only(t)
			}
			runLeaving(t, 6, func(p platform) {
				stopLoad := p.load()
				for _, old := range waves {
					p.stopTogether(old...)
					p.wantLogged(hasLeft, old...)
				}
				p.Kill(3) // the old nodes have left all replicas behind
				stopLoad()
			})
		})
	}
}

func TestNodesThatStopTogetherStartAgain(t *testing.T) {
	slowtest.Only(t)
	for _, nodes := range []int{3, 4, 5, 6} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			runLeaving(t, nodes, func(p platform) {
				all := []int{0, 1, 2, 3, 4, 5}[:nodes]
				took := p.stopTogether(all...)
				if took > 2*time.Second {
					p.t.Errorf("the stop has taken %v", took)
				}

				p.Restart(all...)
				p.wantMembers(nodes)
				p.awaitAllReady()
				p.incrementCounters(2)
			})
		})
	}
}

func TestLeaveEndsWhenTheRestStops(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 4, func(p platform) {
		p.prepare = func(m *member) []actor.Class { m.cfg.LeaveOnStop = false; return nil }
		for _, i := range []int{1, 2, 3} {
			p.Kill(i)
			p.Restart(i)
		}
		p.wantMembers(4)

		if took := p.stopTogether(0, 1, 2, 3); took > 2*time.Second {
			p.t.Errorf("the stop has taken %v", took)
		}
		p.wantLogged("are stopping too", 0)
	})
}

func TestLeaveContinuesWhileAnotherNodeRestarts(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 6, func(p platform) {
		for key := range 4 {
			fillGranary(p.Cluster, key)
		}
		for old := range 3 {
			p.members[old].cancel()
		}
		p.waitFor(time.Minute, "the old nodes are not leaving", func() string {
			if p.wired(5).Ring().CheckRest(p.Node(5).ID()) == nil {
				return "more than three members stay"
			}
			return ""
		})

		p.stopTogether(5)
		p.Restart(5)
		p.stopTogether(0, 1, 2)
		p.wantLogged(hasLeft, 0, 1, 2)
		p.incrementCounters(2)
	})
}

func TestNodeThatCannotBeSparedJustStops(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 3, func(p platform) {
		id := p.Node(0).ID()
		p.stopTogether(0)
		p.wantLogged(justStops, 0)
		p.wantLogged("only 2 would stay", 0)

		p.Restart(0)
		if m, _ := p.wired(0).Ring().Member(id); m.State != ring.Up || p.Node(0).ID() != id {
			p.t.Errorf("the node is %v, and was %v", p.Node(0).ID(), m)
		}
	})
}

func TestDoublingSurvivesTheCrashOfANewNode(t *testing.T) {
	slowtest.Only(t)
	for dead := 3; dead < 6; dead++ {
		t.Run(fmt.Sprint(dead), func(t *testing.T) {
			runLeaving(t, 6, func(p platform) {
				p.Kill(dead)
				time.Sleep(2 * control.AliveTime) // the sequencer misses its reports
				p.stopTogether(0, 1, 2)
				p.incrementCounters(2)
				p.await(p.launch()) // an admission needs the system shard
			})
		})
	}
}

func TestLeaveWithoutProgressEndsAndIsCalledOff(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 4, func(p platform) {
		id := p.Node(0).ID()
		p.members[0].cancel()
		p.Kill(3) // it counts as alive for some seconds
		p.awaitProbe(0, "/readyz?serving", "503")
		p.stopTogether(0)
		p.wantLogged("no replica has moved for 5s", 0)

		p.Restart(0, 3)
		p.wantMembers(4)
		if p.Node(0).ID() != id {
			p.t.Error("the node has become a new one")
		}
		p.incrementCounters(2)
	})
}

func TestLeaveOutlastsTheDrainTimeoutWhileAShardIsCopied(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 4, func(p platform) {
		for key := range 20 {
			fillGranary(p.Cluster, key)
		}

		owner := p.Owner("Granary", "a")
		if took := p.stopTogether(owner); took < 3*shortDrain {
			p.t.Errorf("the leave has taken only %v: this test holds nothing", took)
		}
		p.wantLogged(hasLeft, owner)
	})
}

func TestNodeThatHasLeftStartsAsANewOne(t *testing.T) {
	slowtest.Only(t)
	for name, leave := range map[string]func(platform){
		"by a stop":      func(p platform) { p.stopTogether(0) },
		"by the command": func(p platform) { p.Leave(0); p.members[0].left = false },
		"and is damaged": func(p platform) { p.stopTogether(0); p.spoil(0, "MANIFEST") },
		"while it was down": func(p platform) {
			p.keepAway(0, func(i int) {
				p.members[i].cancel()
				p.waitFor(time.Minute, "the node is not leaving", func() string {
					if m, _ := p.wired(i).Ring().Member(p.Node(i).ID()); m.State != ring.Leaving {
						return m.State.String()
					}
					return ""
				})
				p.Kill(i)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLeaving(t, 4, func(p platform) {
				old := p.Node(0).ID()
				leave(p)
				p.Restart(0)
				p.wantReturned(0, old, 4)

				p.Kill(0) // the new node has inherited no record of having left
				p.prepare = func(m *member) []actor.Class { m.cfg.LeaveOnStop = false; return nil }
				p.Restart(0)
			})
		})
	}
}

func TestLeaveOnStopOpensNoOtherWayIn(t *testing.T) {
	slowtest.Only(t)
	runLeaving(t, 5, func(p platform) {
		p.keepAway(4, func(i int) {
			id := p.Node(i).ID().String()
			p.Kill(i)
			p.removeMember(0, id)
		})
		p.waitEnded(4, p.members[4])
		p.members[4].restore()
		p.members[4].host.Plug()
		p.wantKeptOut(4)

		p.stopTogether(3)
		p.wantMembers(3)
		p.wantStaysOut(p.runToEnd(3, "lab"), "'lab' here", 0)
		p.members[3].cfg.LeaveOnStop = false
		p.wantKeptOut(3)

		if err := p.runToEnd(3, "shop"); !strings.Contains(fmt.Sprint(err), "--leave-on-stop") {
			p.t.Errorf("the refusal is: %v", err)
		}
		p.Restart(3) // with the flag
		p.wantMembers(4)
	})
}
