package plan

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A preview is a Worker from `deploy --name`. Its Wrangler file describes production, so the
// command replaces the bindings. The table holds every later deployment to that, whoever sends it.
//
// This entry of Names.Tags has the preview's name. That is the Worker's own, unless it is an
// auxiliary one.
const suffixPreview = "/preview"

// PreviewOf returns the preview that a Worker is, or is a part of, or "".
func (t *Table) PreviewOf(worker string) string {
	preview := t.Names.Tags[worker+suffixPreview]
	if v := t.Workers[worker].stable(); preview != "" && v != nil &&
		slices.ContainsFunc(v.External, binding.Preview(preview).Excludes) {
		return "" // a stored table may have kept the entry for an ordinary Worker
	}
	return preview
}

func (d *draft) preview() string { return d.Names.Tags[d.Worker.Name+suffixPreview] }

// markPreview decides whether the Worker is a preview, and checks the bindings of one.
func (d *draft) markPreview(code *Code) error {
	name := d.Worker.Name
	preview := cmp.Or(code.Preview, d.table.PreviewOf(name))
	if preview == "" || d.dev {
		delete(d.Names.Tags, name+suffixPreview)
		return nil
	}

	if name != preview && !strings.HasPrefix(name, preview+"-") {
		return fmt.Errorf("its name does not begin with that of the preview %.100s", preview)
	}
	for _, worker := range []string{name, preview} {
		if err := cmp.Or(d.c.Scope.CheckWorker(worker), d.checkNotRemoving(worker)); err != nil {
			return err
		}
		if d.table.PreviewOf(worker) != preview && d.table.isTaken(worker) {
			return fmt.Errorf("the Worker %s exists, and does not come from --name %s; choose "+
				"another name", worker, preview)
		}
	}
	if i := slices.IndexFunc(code.External, binding.Preview(preview).Excludes); i >= 0 {
		return fmt.Errorf("it is a preview, and %s is the project's; use `ringfence deploy --name "+
			"%s`, or first remove it with undeploy --delete-data", code.External[i].Describe(), preview)
	}

	d.Names.Tags[name+suffixPreview] = preview
	return nil
}

// isTaken reports whether a name has code or objects. Secrets come before the first deployment, so
// they do not count.
func (t *Table) isTaken(worker string) bool {
	for _, c := range t.Names.Reservations() {
		if c.Worker == worker {
			return true
		}
	}
	return t.Workers[worker].stable() != nil || len(t.Names.live(worker)) > 0
}

// setPreviewAddress gives a preview its own host, or those of --host. Unlike setAddress, it never
// changes another Worker's address.
func (d *draft) setPreviewAddress(code *Code) error {
	w := d.Worker
	switch {
	case len(code.Routes) > 0 || code.OnlyRoutes:
		return errors.New("a preview takes no routes of the Wrangler file; use --name and --host")
	case code.Hosts != nil:
		return d.setPreviewHosts(*code.Hosts)
	case w.Split.Stable != "":
		return nil
	case d.c.offline:
		w.Private = true
		return nil
	}

	own := d.chooseOwnHost(&Code{WorkersDev: WorkersDevOn}, "")
	if rival := d.rivalRoute(own); rival != nil {
		d.warnOfRival(rival)
		own = ""
	}
	if own == "" {
		return fmt.Errorf("%s; give the preview a --host", cmp.Or(strings.Join(d.Warnings, "; "),
			"the Workers of this cluster have no hosts of their own"))
	}

	w.Hosts = []string{own}
	d.Names.Tags[w.Name+suffixOwnHost] = own
	return nil
}

func (d *draft) setPreviewHosts(hosts []string) error {
	w := d.Worker
	if err := w.setHosts(hosts); err != nil || w.Private {
		return err
	}

	taken := d.listTaken()
	for _, c := range parseClaims(w.Name, w.Hosts) {
		if c.Route == otherHosts || c.getDomain() == "" {
			return errors.New("a preview never gets all other hosts; give --host a domain")
		}
		if err := checkFree(c.Route, taken); err != nil {
			return err
		}
	}
	return nil
}

// uniqueClass returns the name and the entry of a preview's new class. The name depends on the
// random secret, so no class gets it again, even once the table has forgotten it.
func (d *draft) uniqueClass(export string) (string, Class) {
	long := d.Worker.Name + "_" + export
	if binding.IsWorkflowClass(asClassName(long, "")) {
		long = "W" + long
	}

	c := Class{Worker: d.Worker.Name, Secret: d.secret(long), Implicit: true}
	return asClassName(long, c.uniqueSuffix()), c
}

func (c Class) uniqueSuffix() string { return fmt.Sprintf("_%.6x", sha256.Sum256(c.Secret)) }

func (n Names) isUnique(class string) bool {
	return strings.HasSuffix(class, n.Classes[class].uniqueSuffix())
}
