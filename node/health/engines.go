package health

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

func findMissingNodeJS(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.NoV8 != "" {
			g.add(w.NoV8, c.Node)
		}
	}
	return g.byNodes()
}

func findMissingSandboxes(f *Facts) []ops.Finding {
	var nodes groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.NoSandbox != "" {
			nodes.add(w.NoSandbox, c.Node)
		}
	}
	found := nodes.byNodes()

	reports := processOutcomes(f)
	for _, p := range slices.SortedFunc(maps.Keys(reports), process.compare) {
		if problem := reports[p].NoSandbox; problem != "" {
			found = append(found, ops.Finding{Problem: p.String() + ": " + problem})
		}
	}
	return found
}

func findNodeJSVersions(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.NodeJS != "" {
			g.add("Workers on V8 use Node.js "+w.NodeJS, c.Node)
		}
	}
	return g.byNodes()
}

func findHeavyWorkers(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Workers != nil {
			for _, worker := range c.Workers.Heavy {
				g.add("the Worker "+worker+" spends much CPU time on QuickJS", c.Node)
			}
		}
	}
	return g.byNodes()
}
