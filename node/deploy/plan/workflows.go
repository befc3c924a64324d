package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Only its name decides which runs a binding to a workflow reaches. So a workflow moves by leaving
// one Worker and joining another, and its runs and bindings follow it. That is why its removal only
// warns, even while it has runs or is bound.

// listWorkflows returns the bindings to workflows among some bindings.
func listWorkflows(all []binding.Binding) []binding.Binding {
	return slices.DeleteFunc(slices.Clone(all),
		func(b binding.Binding) bool { return b.Kind != binding.Workflow })
}

// mapDeclared returns the workflows that the running versions declare, by their classes. w may be
// nil.
func (w *Worker) mapDeclared() map[string]binding.Binding {
	all := map[string]binding.Binding{}
	if w == nil {
		return all
	}
	for _, v := range w.Running() {
		for _, b := range v.External {
			if b.DeclaresWorkflow() {
				all[binding.NameWorkflowClass(b.Target)] = b
			}
		}
	}
	return all
}

// findOtherDeclarer returns another Worker that runs the workflow of a class, or "".
func (d *draft) findOtherDeclarer(class string) (worker string, _ binding.Binding) {
	for _, name := range keys(d.table.Workers) {
		b, declares := d.table.Workers[name].mapDeclared()[class]
		if declares && name != d.Worker.Name && !d.removes(name) {
			return name, b
		}
	}
	return "", binding.Binding{}
}

// bindsWorkflow reports whether a running version binds or declares a workflow. w may be nil.
func (w *Worker) bindsWorkflow(name string) bool {
	return w != nil && w.runsWith(func(b binding.Binding) bool {
		return b.Kind == binding.Workflow && b.Target == name
	})
}

// checkWorkflows checks the workflows of a version that is about to run. Of code, it reads only
// External, ExportNames and GoClasses.
func (d *draft) checkWorkflows(code *Code) error {
	var errs []error
	var said []string // several bindings may have one cause
	for _, b := range listWorkflows(code.External) {
		err := d.checkWorkflow(b, code)
		if class := binding.NameWorkflowClass(b.Target); slices.Contains(said, class) {
			continue
		} else if err != nil {
			errs, said = append(errs, d.refuse("%v", err)), append(said, class)
		} else if slices.Contains(code.GoClasses, class) {
			said = append(said, class)
			d.warn("a node has a Go class %s, which runs in place of the workflow %s; rename the "+
				"Go class", class, b.Target)
		}
	}
	return errors.Join(errs...)
}

func (d *draft) checkWorkflow(b binding.Binding, code *Code) error {
	if !binding.IsWorkflowName(b.Target) {
		return fmt.Errorf("%.100q cannot be the name of a workflow", b.Target)
	}
	class := binding.NameWorkflowClass(b.Target)
	// A deleted class counts, since its objects may still be stored. A binding would otherwise call
	// objects that are no runs, past their Authorize.
	if _, isTaken := d.Names.Classes[class]; isTaken || slices.Contains(code.GoClasses, class) &&
		!d.table.Workers[d.Worker.Name].bindsWorkflow(b.Target) {
		return fmt.Errorf("the workflow %s needs the class %s, which is one of objects; give the "+
			"workflow another name", b.Target, class)
	}
	for _, o := range listWorkflows(code.External) {
		switch {
		case o.Target != b.Target && binding.NameWorkflowClass(o.Target) == class:
			return fmt.Errorf("the workflows %s and %s would share the class %s; rename one",
				b.Target, o.Target, class)
		case o.Target == b.Target && (o.Export != b.Export || o.Props != b.Props):
			return fmt.Errorf("the entries of the workflow %s differ; give all the same "+
				"class_name, script_name and settings, or rename one", b.Target)
		}
	}
	switch worker, other := d.findOtherDeclarer(class); {
	case worker != "" && other.Target != b.Target:
		return fmt.Errorf("the workflow %s would share the class %s with the workflow %s of the "+
			"Worker %s; rename it", b.Target, class, other.Target, worker)
	case !b.DeclaresWorkflow():
	case worker != "":
		return fmt.Errorf("the Worker %s has the workflow %s already; give this one another name, "+
			"or set script_name to %[1]s, or move it with its runs: first deploy %[1]s without it",
			worker, b.Target)
	case len(code.ExportNames) > 0 && !slices.Contains(code.ExportNames, b.Export):
		return fmt.Errorf("the code does not export class %s, which the workflow %s needs; export "+
			"it from the main module", b.Export, b.Target)
	}
	return nil
}

// FindUnfitWorkflows says, by name, why a deployment would refuse workflows that are new to its
// Worker. Of code, it reads only External, ExportNames and GoClasses.
func (t *Table) FindUnfitWorkflows(worker string, code *Code) map[string]error {
	d := draft{table: t, Pending: &Pending{Worker: &Worker{Name: worker}, Names: t.Names}}
	unfit := map[string]error{}
	for _, b := range listWorkflows(code.External) {
		err := d.checkWorkflow(b, code)
		if err != nil && !t.Workers[worker].bindsWorkflow(b.Target) {
			unfit[b.Target] = err
		}
	}
	return unfit
}

// warnOfAbsentWorkflow checks a binding with a script_name, as checkTargets does for a service.
func (d *draft) warnOfAbsentWorkflow(b binding.Binding) {
	named, class := b.FindWorker(), binding.NameWorkflowClass(b.Target)
	worker, _ := d.findOtherDeclarer(class)
	target := d.findWorker(named)
	switch {
	case worker == named, d.c.Code != nil && slices.Contains(d.c.Code.Following, named):
	case worker != "":
		d.warn("the binding %s names the Worker %s, but reaches the workflow %s of the Worker %s; "+
			"set script_name to %[4]s", b.Name, named, b.Target, worker)
	case target.stable() == nil && slices.Contains(d.Keep, named): // dev deploys that one next
	case target == nil && d.c.offline:
		d.warn("the binding %s names the workflow %s of the Worker %s; create throws unless the "+
			"cluster has that", b.Name, b.Target, named)
	case target.stable() == nil && d.dev:
		d.warn("the binding %s names the Worker %s, which is not running, so create throws; add "+
			"its Wrangler file with --config", b.Name, named)
	case target.stable() == nil:
		d.warn("the binding %s names the Worker %s, which is not deployed, so create throws",
			b.Name, named)
	default:
		d.warn("the binding %s names the workflow %s, which the Worker %s does not have, so create "+
			"throws", b.Name, b.Target, named)
	}
}

// warnOfRemovedWorkflows names the workflows that no Worker runs after the switch.
func (d *draft) warnOfRemovedWorkflows() {
	before, after := d.table.Workers[d.Worker.Name].mapDeclared(), d.Worker.mapDeclared()
	for _, class := range keys(before) {
		_, stays := after[class]
		if other, _ := d.findOtherDeclarer(class); stays || other != "" {
			continue
		}
		name := before[class].Target
		d.Orphaned = append(d.Orphaned, class)
		d.warn("the workflow %s is removed, so its unfinished runs get stuck; deploy it again in "+
			"any Worker, or remove all its runs with delete %s --all", name, class)
		for _, worker := range keys(d.table.Workers) {
			if worker != d.Worker.Name && !d.removes(worker) &&
				d.table.Workers[worker].bindsWorkflow(name) {
				d.warn("the Worker %s binds the workflow %s, so its create throws until then", worker,
					name)
			}
		}
	}
}

// mapWorkflowOwners returns the Worker that runs each workflow, by the workflow's class.
func (t *Table) mapWorkflowOwners() map[string]string {
	owners := map[string]string{}
	for name, w := range t.Workers {
		for class := range w.mapDeclared() {
			owners[class] = name
		}
	}
	return owners
}

// HasWorkflow reports whether a Worker runs the workflow of a class.
func (t *Table) HasWorkflow(class string) bool { return t.mapWorkflowOwners()[class] != "" }
