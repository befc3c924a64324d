package sim

import (
	"fmt"
	"slices"
	"time"
)

// With Profile.Pairs, a run has two faults at a time: something is slow, and then owners are lost.
// While both last, every shard whose majority can commit must take writes again (I31).

const (
	// pairWithin is the time for that. With fsyncs of 1.5 s it has room for a few split votes.
	pairWithin = 60 * time.Second
	// pairsRun is the minimum length of a run: several pairs, if each ends early.
	pairsRun = pairWithin + calmFor + 44*time.Second
)

// pair is the time in which I31 holds.
type pair struct {
	faults string
	from   time.Duration
	ops    int // how many calls were made before from
}

// beginPair makes something slow, and plans the second fault.
func (w *world) beginPair() {
	lead := w.between(0, 8*time.Second) // a slow node may or may not be known as sick by then
	if w.now+lead+pairWithin >= w.calm {
		return
	}
	w.trial = &trial{began: w.now}
	w.callAllShards()
	slowness := w.drawSlowness()
	w.after(lead, func() {
		w.watchPair(&pair{faults: slowness + " and " + w.drawLoss(), from: w.now, ops: len(w.ops)})
	})
}

// drawSlowness causes slowness with which any majority can still commit, and keep a lease.
func (w *world) drawSlowness() string {
	const ms = time.Millisecond
	n := w.nodes[w.aNode()]
	switch w.pick(5) {
	case 0, 1:
		w.slowDown(oneSlowDisk, n)
		return fmt.Sprintf("fsyncs of %v on node %s", n.slowSync, n.name)
	case 2, 3:
		most := w.between(250*ms, 1200*ms)
		for _, o := range w.nodes {
			o.slowUntil, o.slowSync = w.calm, w.between(most/2, most)
		}
		return fmt.Sprintf("fsyncs of up to %v on all nodes", most)
	}
	w.slowDown(allFar, nil)
	return allFar.String()
}

// drawLoss causes a fault after which shards need an election.
func (w *world) drawLoss() string {
	n := w.nodes[w.aLeader(w.aNode())]
	switch w.pick(6) {
	case 0:
		w.drainNode(n)
		return fmt.Sprintf("a planned restart of node %s", n.name)
	case 1:
		w.powerLoss()
		return "a power loss"
	}
	w.sendNodeAway(n)
	return fmt.Sprint("node ", w.trial.away[0])
}

// watchPair ends both faults when all shards have taken a write, and plans the next pair.
func (w *world) watchPair(p *pair) {
	w.after(time.Second, func() {
		for g := 1; g < w.groups; g++ {
			if slices.ContainsFunc(w.ops[p.ops:], func(o Op) bool {
				return o.Write && o.Outcome == Ran && 1+o.Object/objects == g
			}) || !w.hasMajority(g) && len(w.trial.away) > 0 {
				continue
			}
			if w.now-p.from >= pairWithin {
				w.fail("I31 progress", "with %s, group %d has acknowledged no write for %v; %s",
					p.faults, g, pairWithin, w.describe(g))
			} else {
				w.watchPair(p)
			}
			return
		}
		w.stats.Pairs++
		w.endTrial()
		w.endAllFaults()
		w.after(settled, w.beginPair)
	})
}
