package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
)

// suffixV8 is that of the entry of Names.Tags which lists a Worker's versions on V8, separated by
// spaces: see suffixSockets.
//
// The entry stays until the Worker is removed, even if it is empty. It records that an admin has
// let the Worker use V8.
const suffixV8 = "/v8"

// FindEngine returns the engine of a version that is kept.
func (n Names) FindEngine(worker, version string) program.Engine {
	if slices.Contains(strings.Fields(n.Tags[worker+suffixV8]), version) {
		return program.V8
	}
	return program.QuickJS
}

// FindEngine returns the engine that a deployment keeps unless it names one. It is that of the
// Worker's newest deployment in force: the next version of a split, or else the stable one.
func (t *Table) FindEngine(worker string) program.Engine {
	w := cmp.Or(t.Workers[worker], new(Worker))
	return t.Names.FindEngine(worker, cmp.Or(w.Split.Next, w.Split.Stable))
}

// Chosen returns the version that p deploys or rolls back to, or "" for any other change.
func (p *Pending) Chosen() string {
	w := p.Worker
	if len(w.History) == 0 {
		return ""
	}
	if kind := w.History[len(w.History)-1].Kind; kind != KindDeploy && kind != KindRollback {
		return ""
	}
	return cmp.Or(w.Split.Next, w.Split.Stable)
}

// ChoosesV8 reports whether p deploys a version on V8, or rolls back to one.
func (p *Pending) ChoosesV8() bool {
	version := p.Chosen()
	return version != "" && p.Names.FindEngine(p.Worker.Name, version) == program.V8
}

// CheckEngine returns an error unless e is an engine, or empty.
func CheckEngine(e program.Engine) error {
	if e != "" && e != program.QuickJS && e != program.V8 {
		return fmt.Errorf("%.40q is not an engine; use quickjs or v8", e)
	}
	return nil
}

// storeEngine notes the engine of a version that the draft's Worker keeps already.
func (d *draft) storeEngine(code *Code, version string) error {
	w := d.Worker
	list, isAllowed := d.Names.Tags[w.Name+suffixV8]
	switch {
	case code.Engine == program.V8 && !isAllowed && d.c.Scope != nil && !d.hasSiblingOnV8():
		// The child process runs as the node's user, beside its keys.
		return fmt.Errorf("it uses V8 for the first time; %w", ErrScope)
	case code.Engine != program.V8 && !isAllowed:
		return nil
	}
	ids := slices.DeleteFunc(strings.Fields(list),
		func(id string) bool { return id == version || w.Version(id) == nil })
	if code.Engine == program.V8 {
		ids = append(ids, version)
	}
	d.Names.Tags[w.Name+suffixV8] = strings.Join(ids, " ")
	return nil
}

// hasSiblingOnV8 reports whether a deployer's preview shares a prefix of the token with a Worker
// that may use V8. The token can run any code in that one, so the preview gives it no new power.
func (d *draft) hasSiblingOnV8() bool {
	if d.preview() == "" {
		return false
	}

	for name := range d.table.Workers {
		coversBoth := func(entry string) bool {
			return covers(entry, name) && covers(entry, d.Worker.Name)
		}
		_, isAllowed := d.Names.Tags[name+suffixV8]
		if isAllowed && slices.ContainsFunc(d.c.Scope.Workers, coversBoth) {
			return true
		}
	}
	return false
}
