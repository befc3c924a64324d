package health

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

// mixedBuilds finds an update in progress. Its nodes are those that the update has yet to reach.
//
// Versions cannot tell which these are: most programs have none, and a rollback is an update too.
// So the new program is the one that came into the cluster last.
func mixedBuilds(f *Facts) []ops.Finding {
	// A node that has lost --workers is no new program that the others should follow.
	f = new(*f)
	f.Status.Differences = slices.DeleteFunc(slices.Clone(f.Status.Differences), ofWorkers)
	var g groups
	for _, n := range f.Status.Nodes {
		if !silent(n) {
			g.add(f.program(n), n.ID)
		}
	}
	if len(g.keys) < 2 && len(f.Status.Differences) == 0 {
		return nil
	}
	x := ops.Finding{Problem: "the nodes run different programs"}
	var classes []string
	for _, d := range f.Status.Differences {
		classes = append(classes, d.Class)
	}
	if len(classes) > 0 {
		x.Problem += ", which differ in class " + list(classes)
	}
	var from, to string // versions
	if newest, ok := f.newest(&g); ok {
		for _, n := range f.Status.Nodes {
			switch {
			case silent(n):
			case slices.Contains(newest, n.ID):
				to = n.Version
			default:
				x.Nodes, from = append(x.Nodes, n.ID), n.Version
			}
		}
	}
	if len(x.Nodes) == 0 {
		return []ops.Finding{x}
	}

	x.Problem += "; " + nodes(x.Nodes) + " still " + pick(x.Nodes, "runs", "run")
	if slices.Compare(parseVersion(to), parseVersion(from)) < 0 {
		x.Problem += " the newer version " + from
		x.Advice = "finish the downgrade: restart those nodes with " + to
	} else {
		x.Problem += " the older one"
	}
	return []ops.Finding{x}
}

// parseVersion returns the numbers of a version such as 1.2.3-dev.
func parseVersion(text string) []int {
	n := make([]int, 3)
	fmt.Sscanf(strings.TrimPrefix(text, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]) // or they stay 0
	return n
}

// program returns a text that is equal for the nodes that run one program.
func (f *Facts) program(n ops.NodeStatus) string {
	text := n.Version + " " + n.Build
	for _, d := range f.Status.Differences {
		for _, c := range d.Nodes {
			if c.Node == n.ID {
				text += fmt.Sprint(" ", d.Class, c.Missing, c.State, c.Lacks)
			}
		}
	}
	return text
}

// newest returns the nodes of the program that has run for the shortest time. Without checkups,
// the one that lacks nothing is the newest.
func (f *Facts) newest(programs *groups) (ids []string, ok bool) {
	shortest := time.Duration(math.MaxInt64)
	for _, p := range programs.keys {
		var longest time.Duration
		for _, c := range f.Checkups {
			if slices.Contains(programs.values[p], c.Node) {
				longest = max(longest, c.Uptime)
			}
		}
		if longest > 0 && longest < shortest {
			shortest, ids = longest, programs.values[p]
		}
	}
	for _, p := range programs.keys {
		if ids == nil && len(f.Status.Differences) > 0 && !f.lacks(programs.values[p][0]) {
			ids = programs.values[p]
		}
	}
	return ids, ids != nil
}

// lacks reports whether another node's program has a class, a method or a state version that this
// node's has not.
func (f *Facts) lacks(id string) bool {
	for _, d := range f.Status.Differences {
		own, highest := -1, 0
		for _, c := range d.Nodes {
			highest = max(highest, c.State)
			if c.Node == id && !c.Missing && len(c.Lacks) == 0 {
				own = c.State
			}
		}
		if own < highest {
			return true
		}
	}
	return false
}
