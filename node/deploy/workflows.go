package deploy

import (
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
)

// mapWorkflows returns the workflows by their classes. A stable version runs its workflows. The
// next version of a split runs only new ones, whose runs would otherwise be stuck until it is stable.
func mapWorkflows(workers map[string]*route) map[string]program.Declared {
	all := map[string]program.Declared{}
	add := func(p *program.Program) {
		if p == nil {
			return
		}
		for _, b := range p.External {
			class := binding.NameWorkflowClass(b.Target)
			if b.DeclaresWorkflow() && all[class].Program == nil {
				all[class] = program.Declared{Program: p, Binding: b}
			}
		}
	}
	names := slices.Sorted(maps.Keys(workers))
	for _, name := range names {
		add(workers[name].stable)
	}
	for _, name := range names {
		add(workers[name].next)
	}
	return all
}

// FindWorkflow returns the workflow whose runs have a class. Its Program is nil if there is none.
func (f *Follower) FindWorkflow(class string) program.Declared {
	if v := f.view.Load(); v != nil {
		return v.declared[class]
	}
	return program.Declared{}
}

// HasObjects reports whether a class is known to be one of Durable Objects.
func (f *Follower) HasObjects(class string) bool {
	v := f.view.Load()
	return v != nil && v.classes[class] != nil
}
