package bound

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// ListWorkers returns the roots and all Workers that they bind, directly or through others. Except
// in a cycle, the exporter of a class comes before the Workers that bind the class: they may make
// IDs while they load, which throws until the class is deployed.
func ListWorkers(roots []string, bindingsOf func(worker string) []binding.Binding) (all []string) {
	queue, seen := slices.Clone(roots), map[string]bool{}
	var visit func(string)
	visit = func(worker string) {
		if seen[worker] {
			return
		}
		seen[worker] = true
		for _, b := range bindingsOf(worker) {
			if b.Kind == binding.Object {
				visit(b.Target)
			} else if name := b.FindWorker(); name != "" {
				queue = append(queue, name)
			}
		}
		all = append(all, worker)
	}
	for i := 0; i < len(queue); i++ {
		visit(queue[i])
	}
	return all
}

// FindStable returns the stable version of a Worker, or nil if it is not deployed.
func FindStable(t *plan.Table, worker string) *plan.Version {
	if w := t.Workers[worker]; w != nil {
		return w.Version(w.Split.Stable)
	}
	return nil
}

// FindClass returns the name in the cluster of a class that a Worker serves, or "".
func FindClass(t *plan.Table, worker, export string) string {
	if v := FindStable(t, worker); v != nil {
		for name, class := range v.Classes {
			if class == export {
				return name
			}
		}
	}
	return ""
}

// FollowRenames returns a Worker's bindings with the current names of their classes. A deployed
// binding survives the rename of its class, but another node could not resolve the old name.
func FollowRenames(t *plan.Table, worker string, bindings []binding.Binding) []binding.Binding {
	v := FindStable(t, worker)
	bindings = slices.Clone(bindings)
	for i, b := range bindings {
		if v != nil && slices.Contains(v.External, b) && v.Bindings[b.Name] != "" {
			bindings[i].Export = t.Names.Classes[v.Bindings[b.Name]].Export
		}
	}
	return bindings
}
