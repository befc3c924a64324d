package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A dependent is a binding to the draft's Worker, in a running version of another Worker.
type dependent struct {
	binding.Binding
	worker  string
	version *Version
}

func (b dependent) String() string {
	return fmt.Sprintf("the binding %s of the Worker %s (version %s)", b.Name, b.worker,
		b.version.ID)
}

func (b dependent) worksWith(target *Version) bool {
	return target.satisfies(b.Binding, b.version.Bindings[b.Name])
}

func (d *draft) listDependents() (all []dependent) {
	for _, name := range keys(d.table.Workers) {
		if name == d.Worker.Name || d.removes(name) {
			continue
		}
		for _, v := range d.table.Workers[name].Running() {
			for _, b := range v.External {
				if b.Kind.NamesWorker() && b.Target == d.Worker.Name {
					all = append(all, dependent{b, name, v})
				}
			}
		}
	}
	return all
}

// checkDependents refuses a version that would break another Worker's binding. Call it before the
// split changes. A binding that is broken already only gives a warning: otherwise a typing error in
// one Worker would block all deployments of another.
func (d *draft) checkDependents(v *Version) error {
	var broken []string
	for _, b := range d.listDependents() {
		needs := fmt.Sprintf("%v needs %s", b, describeExport(b.Binding))
		switch {
		case b.Kind == binding.Service && len(v.Exports) == 0:
			d.warn("%s, and the exports of version %s are unknown", needs, v.ID)
		case b.worksWith(v):
		case slices.ContainsFunc(d.Worker.Running(), b.worksWith) && !d.dev:
			broken = append(broken, needs)
		case b.Kind == binding.Service || !slices.Contains(listClasses(v), b.Export):
			d.warn("%s, which version %s does not have", needs, v.ID)
		}
	}
	if len(broken) == 0 {
		return nil
	}
	return fmt.Errorf("%s, which version %s does not have; first remove the binding, and deploy "+
		"its Worker at 100 %%", strings.Join(broken, ", and "), v.ID)
}

// listClasses returns the names in the code of the classes that v serves, sorted.
func listClasses(v *Version) []string { return slices.Sorted(maps.Values(v.Classes)) }

// undeploy leaves the Worker without versions and secrets, so that Switch removes it.
func (d *draft) undeploy() error {
	if d.c.DeletesData {
		return d.beginRemoval()
	}

	w := d.Worker
	if d.table.Workers[w.Name] == nil {
		return errNotDeployed
	}
	errs := []error{d.table.checkUnbound(w.Name, nil)}
	if v := w.stable(); v != nil && len(v.Classes) > 0 {
		remedy := "first deploy it with a migration that deletes them"
		if preview := d.table.PreviewOf(w.Name); preview != "" {
			// Its Wrangler file is production's, where that migration would delete all objects.
			remedy = "remove the preview with `ringfence undeploy " + preview + " --delete-data`"
		}
		errs = append(errs, fmt.Errorf("it has classes (%s); %s", strings.Join(listClasses(v), ", "),
			remedy))
	}
	if len(d.Names.live(w.Name)) == 0 {
		delete(d.Names.Tags, w.Name) // or a new Worker of this name would skip its migrations
		d.Names.deleteSettings(w.Name)
	}
	email := d.table.emailWithout(w.Name)
	for _, address := range keys(email) {
		d.warn("mail for %s now %s", address, email[address])
	}

	*w = Worker{Name: w.Name}
	d.noteLeftStores()
	d.forgetUnboundStores()
	return errors.Join(errs...)
}
