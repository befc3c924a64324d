package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A binding to another Worker's class is resolved if Version.Bindings has the class's name in the
// cluster. That name survives a rename. Otherwise the binding is open, and each use throws.

// maxExports bounds Version.Exports, which the table has for every version that it keeps.
const maxExports = 256

// stable returns the stable version, or nil. w may be nil.
func (w *Worker) stable() *Version {
	if w == nil {
		return nil
	}
	return w.Version(w.Split.Stable)
}

// servedClasses returns Version.Classes, which both versions of a split share. w may be nil.
func (w *Worker) servedClasses() map[string]string {
	return cmp.Or(w.stable(), new(Version)).Classes
}

// findClass returns the name in the cluster of a class that w serves, or "". w may be nil.
func (w *Worker) findClass(export string) string {
	for name, class := range w.servedClasses() {
		if class == export {
			return name
		}
	}
	return ""
}

// findWorker returns a Worker as it will be after the switch, or nil.
func (d *draft) findWorker(name string) *Worker {
	switch {
	case name == d.Worker.Name:
		return d.Worker
	case d.removes(name):
		return nil
	}
	return d.table.Workers[name]
}

// bindExternal sets the exports and the external bindings of a new version.
func (d *draft) bindExternal(code *Code, v *Version) error {
	if len(code.ExportNames) <= maxExports {
		v.Exports = code.ExportNames
	}
	var errs []error
	for _, b := range code.External {
		if b.Kind != binding.Consumer && b.Kind != binding.Workflow { // whose settings are no secret
			b.Props = "" // readers see the table; like variables, props are only in the manifest
		}
		v.External = append(v.External, b)
		switch {
		case !b.Kind.IsKnown():
			return fmt.Errorf("this node does not know bindings of the kind %.40q; update it",
				b.Kind)
		case b.Kind == binding.Object:
			mayBeOpen := code.AllowMissing || d.dev || d.isFollowing(b) || d.isUnknown(b)
			errs = append(errs, d.bindClass(b, v, mayBeOpen))
		}
	}
	return errors.Join(errs...)
}

// isFollowing reports whether the same command deploys the target of a binding next.
func (d *draft) isFollowing(b binding.Binding) bool {
	return d.c.Code != nil && slices.Contains(d.c.Code.Following, b.Target)
}

func (d *draft) bindClass(b binding.Binding, v *Version, allowMissing bool) error {
	target := d.findWorker(b.Target)
	name, before := target.findClass(b.Export), d.Worker.findResolved(b)
	renamed := target.servedClasses()[before]
	if renamed != "" && name != before && d.c.Over != nil {
		name = "" // an edit keeps the objects that its preview has shown
	}
	switch {
	case name != "" && renamed != "" && name != before:
		d.warn("the binding %s now reaches other objects: the Worker %s has renamed the earlier "+
			"class %s to %s", b.Name, b.Target, b.Export, renamed)
	case name != "":
	case renamed != "":
		err := fmt.Errorf("the binding %s names class %s, which the Worker %s has renamed; set "+
			"class_name to %s", b.Name, b.Export, b.Target, renamed)
		if !allowMissing {
			return err
		}
		// The editor cannot change a binding, and an edit must not cut off one that works.
		d.warn("%v", err)
		name = before
	case allowMissing:
		return nil
	default:
		return fmt.Errorf("%s; deploy %s with class %s first, or pass --allow-missing to let each "+
			"use throw until then", d.describeGap(b, v), b.Target, b.Export)
	}
	v.Bindings[b.Name] = name
	return nil
}

// findResolved returns the class that a running version reaches through b, or "".
func (w *Worker) findResolved(b binding.Binding) string {
	for _, v := range w.Running() {
		if slices.Contains(v.External, b) {
			return v.Bindings[b.Name]
		}
	}
	return ""
}

// describeGap says why a binding of v will not work after the switch. It returns "" if it will.
func (d *draft) describeGap(b binding.Binding, v *Version) string {
	target := d.findWorker(b.Target)
	if target.stable() == nil {
		return fmt.Sprintf("the binding %s names the Worker %s, which is not deployed", b.Name,
			b.Target)
	}
	for _, running := range target.Running() {
		if !running.satisfies(b, cmp.Or(v.Bindings[b.Name], target.findClass(b.Export))) {
			return fmt.Sprintf("the binding %s names %s, which version %s of the Worker %s does "+
				"not have", b.Name, describeExport(b), running.ID, b.Target)
		}
	}
	return ""
}

// satisfies reports whether v has the class or entrypoint of a binding to its Worker. class is the
// resolved name. A version whose exports are unknown may have any entrypoint.
func (v *Version) satisfies(b binding.Binding, class string) bool {
	if b.Kind == binding.Object {
		return v.Classes[class] != ""
	}
	return len(v.Exports) == 0 || slices.Contains(v.Exports, cmp.Or(b.Export, "default"))
}

func describeExport(b binding.Binding) string {
	switch {
	case b.Kind == binding.Object:
		return "class " + b.Export
	case b.Export == "":
		return "the default export"
	}
	return "the entrypoint " + b.Export
}

// checkTargets checks the bindings of a version that is about to run. An absent service is only a
// warning, or two Workers could never begin to bind each other.
func (d *draft) checkTargets(v *Version) error {
	for _, b := range v.External {
		if b.Kind == binding.Workflow && !b.DeclaresWorkflow() {
			d.warnOfAbsentWorkflow(b)
		}
		if !b.Kind.NamesWorker() {
			continue
		}
		absent := d.findWorker(b.Target).stable() == nil
		switch gap := d.describeGap(b, v); {
		case gap == "", absent && slices.Contains(d.Keep, b.Target): // dev deploys that one next
		case d.isFollowing(b):
		case d.isUnknown(b):
			d.warnOfUnknown(b)
		case v.Bindings[b.Name] != "":
			return fmt.Errorf("the binding %s of version %s names class %s, which the Worker %s "+
				"has deleted since; deploy that code with today's bindings instead", b.Name, v.ID,
				b.Export, b.Target)
		case absent && d.dev:
			d.warn("the binding %s names the Worker %s, which is not running, so each use throws; "+
				"add its Wrangler file with --config", b.Name, b.Target)
		default:
			d.warn("%s, so each use throws", gap)
		}
	}
	return nil
}

// resolveBindings resolves the open bindings whose class now exists. So Workers that bind each
// other's classes need one deployment each. In dev a bound class can go, which opens its bindings.
func (t *Table) resolveBindings() {
	for _, w := range t.Workers {
		if !w.runsWith(func(b binding.Binding) bool { return b.Kind == binding.Object }) {
			continue
		}

		w.Versions = slices.Clone(w.Versions) // see Fork
		for _, v := range w.Running() {
			for _, b := range v.External {
				target := t.Workers[b.Target]
				if b.Kind != binding.Object || target.servedClasses()[v.Bindings[b.Name]] != "" {
					continue
				}
				v.Bindings = clone(v.Bindings) // clones of the Worker share the map
				if v.Bindings[b.Name] = target.findClass(b.Export); v.Bindings[b.Name] == "" {
					delete(v.Bindings, b.Name)
				}
			}
		}
	}
}
