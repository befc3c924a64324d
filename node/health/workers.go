package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/ops"
)

// scriptClass is js.ClassName, which a node has exactly if it runs with --workers.
const scriptClass = "RingfenceScript"

func ofWorkers(d ops.ClassDifference) bool { return d.Class == scriptClass }

func workersFlag(f *Facts) []ops.Finding {
	var ids []string
	if i := slices.IndexFunc(f.Status.Differences, ofWorkers); i >= 0 {
		for _, n := range f.Status.Differences[i].Nodes {
			if n.Missing {
				ids = append(ids, n.Node)
			}
		}
	}
	if len(ids) > 0 {
		return []ops.Finding{{Nodes: ids, Problem: nodes(ids) + pick(ids, " runs", " run") +
			" without --workers, unlike the others"}}
	}
	if slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.WorkersUnserved }) {
		return []ops.Finding{{Problem: "Workers are deployed, but no node has --workers"}}
	}
	return nil
}

func findExposedWorkers(f *Facts) (all []ops.Finding) {
	var noToken []string
	for _, c := range f.Checkups {
		if c.Workers != nil && c.Workers.NoToken {
			noToken = append(noToken, c.Node)
		}
	}
	if len(noToken) > 0 {
		all = append(all, ops.Finding{Nodes: noToken,
			Problem: nodes(noToken) + ": any local program can deploy Workers and read their secrets",
			Advice: "give all nodes a token, with --admin-token-file or RINGFENCE_TOKEN; or start " +
				"them without --insecure and RINGFENCE_INSECURE"})
	}
	return append(all, findPublicServices(f)...)
}

func workersBehind(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.Behind {
			g.add(fmt.Sprintf("cannot follow the deployments of Workers; deployment %d runs there",
				w.Deployment), c.Node)
		}
	}
	return g.byNodes()
}

func workersBroken(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for _, version := range c.Workers.Unloadable {
			// No rollback helps a Worker that lacks secrets: see findMissingSecrets.
			if _, worker, _ := strings.Cut(version, " of "); c.Workers.MissingSecrets[worker] == nil {
				g.add(version+" does not load", c.Node)
			}
		}
		for _, version := range c.Workers.Breaking {
			g.add("isolates of "+version+" keep breaking", c.Node)
		}
		for _, object := range c.Workers.Isolates.Culprits {
			g.add(object+" has broken an isolate", c.Node)
		}
	}
	return g.byNodes()
}

func findMissingSecrets(f *Facts) (all []ops.Finding) {
	missing, ids := map[string][]string{}, map[string][]string{}
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for worker, names := range c.Workers.MissingSecrets {
			missing[worker], ids[worker] = names, append(ids[worker], c.Node)
		}
	}

	for _, worker := range slices.Sorted(maps.Keys(missing)) {
		all = append(all, ops.Finding{Nodes: ids[worker],
			Problem: "secrets of " + worker + " were imported without their values, so reading " +
				"them throws: " + strings.Join(missing[worker], ", "),
			Advice: fmt.Sprintf("set each with secret put NAME --name %s, or all with secret bulk "+
				"FILE --name %[1]s; remove unused ones with secret delete; then run resume, if "+
				"the import has held work", worker)})
	}
	return all
}

func findFullBudgets(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if w := c.Workers; w != nil && w.Memory.Refusing {
			g.add(fmt.Sprintf("Workers were refused memory; their budget is %d MiB",
				w.Memory.Budget>>20), c.Node)
		}
	}
	return g.byNodes()
}

func findUnsupportedUses(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Workers != nil {
			for _, use := range c.Workers.Isolates.Unsupported {
				g.add(use, c.Node)
			}
		}
	}
	return g.byNodes()
}

func findHeldIsolates(f *Facts) []ops.Finding {
	var g groups
	for _, c := range f.Checkups {
		if c.Workers != nil {
			for _, holder := range c.Workers.Isolates.Holders {
				g.add(holder+" has held its isolate for seconds", c.Node)
			}
		}
	}
	return g.byNodes()
}

func findInterruptedRemovals(f *Facts) (all []ops.Finding) {
	var workers []string
	for _, c := range f.Checkups {
		if c.Workers != nil {
			workers = append(workers, c.Workers.InterruptedRemovals...)
		}
	}
	slices.Sort(workers)

	for _, worker := range slices.Compact(workers) {
		all = append(all, ops.Finding{
			Problem: "the removal of the Worker " + worker + " was interrupted, so its data may " +
				"remain, and its name cannot be deployed",
			Advice: "finish it with undeploy " + worker + " --delete-data --yes"})
	}
	return all
}
