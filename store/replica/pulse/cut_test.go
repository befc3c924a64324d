package pulse

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

func (w *world) inquire(from, to ring.NodeID, q Inquiry) {
	if n := w.nodes[to]; !w.cut[[2]ring.NodeID{from, to}] && !n.dead && !n.old {
		w.schedule(0, func() {
			if answer, ok := n.ReceiveInquiry(w.now, from, q); ok {
				w.inquire(to, from, answer)
			}
		})
	}
}

func (w *world) listFalls() (all []int) {
	for _, n := range w.nodes {
		all = append(all, n.falls)
	}
	return all
}

func TestOneEndOfEachBrokenLinkStepsAside(t *testing.T) {
	type links = [][2]ring.NodeID
	for name, c := range map[string]struct {
		cuts  links // each in one direction
		falls []int
		setUp func(*world)
	}{
		"both ways":         {cuts: links{{0, 1}, {1, 0}}, falls: []int{0, 1, 0}},
		"one way":           {cuts: links{{0, 1}}, falls: []int{0, 1, 0}},
		"the other way":     {cuts: links{{1, 0}}, falls: []int{0, 1, 0}},
		"no witness":        {cuts: links{{0, 1}}, falls: []int{0, 0}},
		"isolated":          {cuts: links{{0, 1}, {0, 2}}, falls: []int{0, 0, 0}},
		"a clean partition": {cuts: links{{0, 2}, {0, 3}, {1, 2}, {1, 3}}, falls: []int{0, 0, 0, 0}},
		"one loses two":     {cuts: links{{0, 1}, {0, 2}}, falls: []int{1, 0, 0, 0, 0}},
		"two links":         {cuts: links{{0, 1}, {2, 3}}, falls: []int{0, 1, 0, 1, 0}},
		"an old end": {links{{0, 1}}, []int{1, 0, 0},
			func(w *world) { w.nodes[1].old = true }},
		"a slow end": {links{{0, 1}}, []int{1, 0, 0}, func(w *world) {
			w.nodes[0].fsync = 400 * ms
			w.run(2 * diskPatience)
		}},
	} {
		w := newWorld(len(c.falls))
		if c.setUp != nil {
			c.setUp(w)
		}
		for _, l := range c.cuts {
			w.cut[l] = true
		}
		w.run(time.Minute)
		for id, n := range w.nodes {
			if n.falls != c.falls[id] || (n.own.State&CutOff != 0) != (n.falls > 0) {
				t.Errorf("%s: node %d has the state %b; falls %v", name, id, n.own.State, w.listFalls())
			}
		}
		clear(w.cut)
		w.run(firstCalm + 3*time.Second)
		if slices.ContainsFunc(w.nodes, func(n *machine) bool { return n.own.State&CutOff != 0 }) {
			t.Errorf("%s: the verdict outlasts the cut", name)
		}
	}
}

func TestOnlyOneOfTwoHalvesStaysAsideIfOneNodeJoinsThem(t *testing.T) {
	w := newWorld(5)
	for _, l := range [][2]ring.NodeID{{0, 2}, {0, 3}, {1, 2}, {1, 3}} {
		w.cut[l] = true
	}
	w.run(time.Minute)
	for id, n := range w.nodes {
		if n.falls > 1 || n.own.State.IsSick() != (id == 2 || id == 3) {
			t.Errorf("node %d has the state %b; falls %v", id, n.own.State, w.listFalls())
		}
	}
}

func TestNobodyStepsAsideForAPeerThatDiesOrRestarts(t *testing.T) {
	for _, down := range []time.Duration{500 * ms, 2 * time.Second, 30 * time.Second} {
		w := newWorld(3)
		for range 5 {
			w.nodes[0].dead = true
			w.run(down)
			w.nodes[0].dead, w.nodes[0].Monitor = false, New(0, group.LANTiming)
			w.nodes[0].SetPeers([]ring.NodeID{1, 2})
			w.cut[[2]ring.NodeID{1, 0}] = true // one peer reconnects late
			w.run(3 * time.Second)
			clear(w.cut)
			w.run(2 * time.Second)
		}
		if falls := w.listFalls(); slices.Max(falls) > 0 {
			t.Errorf("down for %v: falls %v", down, falls)
		}
	}
}

func TestLinkThatFlapsMovesShardsOnce(t *testing.T) {
	w := newWorld(3)
	for range 10 {
		w.cut[[2]ring.NodeID{0, 1}] = true
		w.run(9 * time.Second)
		clear(w.cut)
		w.run(4 * time.Second)
	}
	if falls := w.listFalls(); !slices.Equal(falls, []int{0, 1, 0}) {
		t.Errorf("falls %v", falls)
	}
}

func TestPeersSeeACutAsDoubt(t *testing.T) {
	w := newWorld(3)
	w.cut[[2]ring.NodeID{0, 1}] = true
	w.run(10 * time.Second)
	if answer, _ := w.nodes[1].Receive(w.now, 2, Pulse{}); answer.Vitals.State != CutOff|Doubtful {
		t.Errorf("the state is %b", answer.Vitals.State)
	}
}
