package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// zones finds layouts that give less than their operator may expect. One zone for all nodes is the
// way to turn zones off, so it is no finding.
func zones(f *Facts) (all []ops.Finding) {
	size := map[string]int{}
	var without []string
	unknown := false
	for _, n := range f.Status.Nodes {
		switch {
		case n.State == "leaving":
		case n.Zone != "":
			size[n.Zone]++
		case silent(n):
			unknown = true // the observer may not have heard of its zone
		default:
			without = append(without, n.ID)
		}
	}
	if len(size) > 0 && len(without) > 0 {
		return []ops.Finding{{Nodes: without,
			Problem: nodes(without) + pick(without, " has", " have") +
				" no zone, so the zones of the others do not count",
			Advice: "restart " + pick(without, "it", "them") + " with --zone"}}
	}
	if len(size) < 2 || unknown {
		return nil
	}
	names, sizes := slices.Sorted(maps.Keys(size)), slices.Sorted(maps.Values(size))
	switch copies, most := fullestZone(sizes, f.Status.Replicas); {
	case len(names) == 2:
		all = append(all, ops.Finding{
			Problem: "the cluster has two zones (" + list(names) + "), and they tolerate the " +
				"loss of none: each shard needs a majority of its replicas",
			Advice: "add nodes in a third zone"})
	case copies-most <= copies/2:
		x := ops.Finding{
			Problem: fmt.Sprintf("the cluster tolerates the loss of no zone: one zone has %d of "+
				"a shard's %d replicas", most, copies),
			Advice: "add nodes to the smallest zones, or in another zone"}
		if f.Status.Replicas < 3 {
			x.Advice = "restore a backup into a cluster with --replicas 3"
		}
		all = append(all, x)
	}
	if sizes[0] != sizes[len(sizes)-1] {
		var each []string
		for _, name := range names {
			each = append(each, fmt.Sprintf("%d in %s", size[name], name))
		}
		effect := "the nodes of small zones hold more data than the others"
		if f.Status.Replicas >= len(names) {
			effect = "each zone holds all data, so " + effect
		}
		all = append(all, ops.Finding{
			Problem: "the zones have unequal numbers of nodes (" + list(each) + "): " + effect,
			Advice:  "give all zones the same number of nodes, or the small ones larger disks"})
	}
	return all
}

// fullestZone returns how many copies a shard has in zones of these sizes, and how many of them the
// fullest zone gets.
func fullestZone(sizes []int, replicas int) (copies, most int) {
	for round := 1; round <= slices.Max(sizes); round++ {
		for _, n := range sizes {
			if n >= round && copies < replicas {
				copies, most = copies+1, round
			}
		}
	}
	return copies, most
}
