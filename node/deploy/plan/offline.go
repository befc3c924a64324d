package plan

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A dry run asks no cluster. It computes its deployment on a table that begins empty, and refuses
// only what a cluster would refuse too. What the real table or the nodes may have gives a warning.

// Rehearse applies a deployment of code to a table that stands in for an unknown one, and returns
// the warnings.
func (t *Table) Rehearse(c Change) ([]string, error) {
	c.offline = true
	p, err := t.draft(&c)
	if err != nil {
		return nil, err
	}
	t.apply(p)
	return p.Warnings, nil
}

// assumeClass lets a migration delete or rename a class that no earlier one has created. A binding
// may have done that, or a migration that is no longer listed. Only a Worker with a past can tell
// that from a mistyped name.
func (m *migrator) assumeClass(class, verb string) {
	if m.isLive(class) || !m.isFirst && !m.c.offline {
		return
	}
	m.live[class] = ""
	if m.c.offline {
		m.warn("a migration %s class %s, which none creates; the deployment fails unless the "+
			"Worker is new, has that class, or has applied the migration", verb, class)
	}
}

// isBound reports whether a binding names a class of the Worker itself.
func (m *migrator) isBound(class string) bool {
	return slices.ContainsFunc(keys(m.code.Bindings),
		func(name string) bool { return m.code.Bindings[name] == class })
}

// assumeGoClasses returns code as if the nodes had each class that is bound, but not exported.
func (d *draft) assumeGoClasses(code *Code) *Code {
	assumed := *code
	for _, name := range keys(code.Bindings) {
		if class := code.Bindings[name]; !slices.Contains(code.Exports, class) {
			assumed.GoClasses = append(slices.Clip(assumed.GoClasses), class)
			d.warn("the binding %s names class %s, which the code does not export; the deployment "+
				"fails unless the nodes have it as a Go class", name, class)
		}
	}
	return &assumed
}

// isUnknown reports whether only the real table could tell what a binding reaches.
func (d *draft) isUnknown(b binding.Binding) bool {
	return d.c.offline && d.findWorker(b.Target) == nil
}

func (d *draft) warnOfUnknown(b binding.Binding) {
	effect := "each use throws"
	if b.Kind == binding.Object && !d.c.Code.AllowMissing {
		effect = "the deployment fails"
	}
	d.warn("the binding %s names %s of the Worker %s; %s unless the cluster has that", b.Name,
		describeExport(b), b.Target, effect)
}
