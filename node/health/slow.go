package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

const adviceToWait = "wait: if the node stays well, its shards return by themselves"

// listSlowNodes returns each node that any checkup calls slow, once.
func (f *Facts) listSlowNodes() (all []ops.SlowNode) {
	for _, c := range f.Checkups {
		for _, s := range c.Slow {
			i := slices.IndexFunc(all, func(o ops.SlowNode) bool { return o.Node == s.Node })
			if i < 0 {
				all = append(all, s)
			} else if s.Node == c.Node { // only the node itself knows whether it recovers
				all[i] = s
			}
		}
	}
	return all
}

// listLateNodes returns the nodes that are alive at either end of slow links. They may miss the
// timeouts of other checks, whose advice would then mislead.
func (f *Facts) listLateNodes() (ids []string) {
	for _, c := range f.Checkups {
		for _, s := range c.Slow {
			if (s.Network || s.Far || s.Narrow > 0) && !s.Recovering {
				ids = append(append(ids, s.Node), s.Hears...)
			}
		}
	}
	return ids
}

// lacksOnlyLateNodes reports whether the status lacks answers, but only those of nodes that are
// alive. Their shards then seem to have no owner.
func (f *Facts) lacksOnlyLateNodes() bool {
	late, missing := f.listLateNodes(), f.Silent()
	return len(missing) > 0 &&
		!slices.ContainsFunc(missing, func(id string) bool { return !slices.Contains(late, id) })
}

func findSlowNetworks(f *Facts) (all []ops.Finding) {
	var far []string
	var longest time.Duration
	for _, s := range f.listSlowNodes() {
		if s.Narrow > 0 {
			all = append(all, describeSickNode(s, "network",
				fmt.Sprintf("its links carry only %.3g Mbit/s", float64(s.Narrow)*8/1e6)))
		} else if s.Network {
			all = append(all, describeSickNode(s, "network", describeTime("a round trip", s.RoundTrip)))
		} else if s.Far {
			far, longest = append(far, s.Node), max(longest, s.RoundTrip)
		}
	}
	if len(far) == 0 {
		return all
	}
	return append(all, ops.Finding{Nodes: far,
		Problem: fmt.Sprintf("round trips of %s take up to %v, which is longer than a lease, and "+
			"there are too few faster nodes to take over", nodes(far),
			longest.Round(time.Millisecond)),
		Advice: "repair the network between the nodes"})
}

func findSlowDisks(f *Facts) (all []ops.Finding) {
	for _, s := range f.listSlowNodes() {
		if s.Disk {
			all = append(all, describeSickNode(s, "disk", describeTime("an fsync", s.Fsync)))
		}
	}
	return all
}

func describeTime(step string, took time.Duration) string {
	return fmt.Sprintf("%s takes %v", step, took.Round(time.Millisecond))
}

func describeSickNode(s ops.SlowNode, part, sign string) ops.Finding {
	if s.Recovering {
		return ops.Finding{Nodes: []string{s.Node},
			Problem: fmt.Sprintf("the %s of node %s was slow a moment ago", part, s.Node),
			Advice:  adviceToWait}
	}
	return ops.Finding{Nodes: []string{s.Node},
		Problem: fmt.Sprintf("the %s of node %s is slow: %s, so it leaves its shards to "+
			"faster nodes", part, s.Node, sign)}
}
