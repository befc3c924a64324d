package health

import (
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// stalledMoveTime is how long events may hold up a hand-over. By then, a move has tried a partial
// pause: see move.Spare.
const stalledMoveTime = time.Minute

func findStalledMoves(f *Facts) []ops.Finding {
	var x ops.Finding
	var events []string
	var longest time.Duration
	for _, c := range f.Checkups {
		for _, m := range c.DelayedMoves {
			if m.Waited < stalledMoveTime {
				continue
			}
			place := fmt.Sprint("shard ", m.Shard)
			if m.Method != "" {
				place = m.Method + ", " + place
			}
			events, longest = append(events, m.Object+" ("+place+")"), max(longest, m.Waited)
			x.Nodes, x.Objects = with(x.Nodes, c.Node), append(x.Objects, m.Object)
		}
	}
	if len(events) == 0 {
		return nil
	}
	x.Problem = fmt.Sprintf("long events have held up %s from %s for %v: %s",
		pick(events, "a hand-over", "hand-overs"), nodes(x.Nodes), longest.Truncate(time.Minute),
		list(events))
	return []ops.Finding{x}
}

// findLaggards has one finding for each node, and one for the groups with too few voters.
func findLaggards(f *Facts) (all []ops.Finding) {
	var g groups
	for _, c := range f.Checkups {
		for _, l := range c.Laggards {
			g.add(l.Node, l.Group)
		}
	}
	for _, id := range g.keys {
		if id == "" {
			all = append(all, ops.Finding{Problem: fmt.Sprintf(
				"%s %s too few replicas until the cluster has rebuilt the lost ones",
				list(g.values[id]), pick(g.values[id], "has", "have")),
				Advice: "stop no node until then; if that takes long, check the network and " +
					"disks of the nodes that status shows as filling, or raise --snapshot-rate"})
			continue
		}
		all = append(all, ops.Finding{Nodes: []string{id}, Problem: fmt.Sprintf(
			"node %s is still catching up with %s, so the loss of another node could stop %s", id,
			list(g.values[id]), pick(g.values[id], "it", "them"))})
	}
	return all
}
