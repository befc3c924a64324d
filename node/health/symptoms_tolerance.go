package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// DoubtTime is how long an observer should ask again while [Facts.IsInDoubt]. The nodes have judged
// by then.
const DoubtTime = outageTime + 5*time.Second

// IsInDoubt reports whether all members answer and nothing moves, yet the cluster tolerates fewer
// failures than it should. Only time tells that from a failover.
func (f *Facts) IsInDoubt() bool {
	s := &f.Status
	isAtRest := len(s.Moves) == 0 && s.Rebalancing == nil &&
		!slices.ContainsFunc(s.Nodes, func(n ops.NodeStatus) bool { return n.State != "up" })
	// A node that hands over its shards before a stop lowers the figure too, but has no outage.
	mayFail := len(f.unobserved()) > 0 ||
		f.anyObserves(func(r *ops.Replication) bool { return len(r.Outages) > 0 })
	promised := (min(len(s.Nodes), s.Replicas, maxSystemVoters) - 1) / 2
	return isAtRest && mayFail && s.Tolerates < promised
}

const maxSystemVoters = 5

// lowTolerance goes by the observer's own wait where nodes do not time their replicas.
func lowTolerance(f *Facts) []ops.Finding {
	all := append(missingVoters(f), shortGroups(f)...)
	ids := f.unobserved()
	if len(all) > 0 || len(ids) == 0 || f.Doubted < DoubtTime || !f.IsInDoubt() {
		return all
	}
	return []ops.Finding{{Nodes: ids,
		Problem: "all members answer, but the cluster tolerates fewer failures than it should",
		Advice:  "find the node whose /readyz fails; unless it is stopping, " + adviceOnDivergence}}
}

// shortGroups finds groups that have lost a voter and have no new one. stuckChange is too late for
// them, because snapshots that fail midway count as progress for minutes.
func shortGroups(f *Facts) []ops.Finding {
	var names []string
	for c, r := range f.observers() {
		for _, l := range c.Laggards {
			if l.Node == "" && r.RingAge >= outageTime {
				names = with(names, l.Group)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}

	return []ops.Finding{{
		Problem: "voters of " + list(names) + " are missing, so the cluster tolerates fewer " +
			"failures than it should",
		Advice: "stop no node; check the network and disks of the nodes that status shows as filling"}}
}

func missingVoters(f *Facts) (all []ops.Finding) {
	var g groups
	isStuck := map[string]bool{}
	for _, r := range f.observers() {
		for _, o := range r.Outages {
			if o.Voter != "" && o.For >= outageTime && (!o.Silent || !f.isStarting(o.Voter)) {
				g.add(o.Voter, o.Group)
				isStuck[o.Voter] = isStuck[o.Voter] || o.Behind && !o.Silent && !f.isStarting(o.Voter)
			}
		}
	}

	for _, id := range g.keys {
		x := ops.Finding{Nodes: []string{id}, Advice: "stop no other node; " + adviceOnDivergence}
		what := "answers, but does not follow"
		if !isStuck[id] {
			what = "keeps dropping out of"
			x.Advice = "stop no other node; look in its log for restarts, and check its memory, " +
				"CPU and network; restart it with its data, and wait a minute"
		}
		x.Problem = fmt.Sprintf("node %s %s %s, so the cluster tolerates fewer failures than it "+
			"should", id, what, list(g.values[id]))
		all = append(all, x)
	}
	return all
}

func checkedTolerance(f *Facts) string {
	switch s := &f.Status; {
	case s.Tolerates == 1:
		return "the cluster tolerates the failure of 1 node"
	case s.Tolerates > 1:
		return fmt.Sprintf("the cluster tolerates the failure of %d nodes", s.Tolerates)
	case len(s.Nodes) < 3 || s.Replicas < 3:
		return "the cluster tolerates no failure: that takes three nodes and three replicas"
	}
	return "the cluster tolerates no failure right now: stop no node"
}
