package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// mapWorkflows returns the workflows by their classes. A stable version runs its workflows. The
// next version of a split runs only new ones, whose runs would otherwise be stuck meanwhile.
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

// IsOrphaned reports whether a class can only be that of a workflow that no Worker has.
func (s *Service) IsOrphaned(class string) bool {
	if s.follower == nil || !binding.IsWorkflowClass(class) {
		return false
	}
	v := s.follower.view.Load()
	return v != nil && v.declared[class].Program == nil && !s.follower.Serves(class) &&
		!slices.Contains(s.self.Classes, class)
}

// fitWorkflows refuses workflows while a process lacks them, and returns u as it can be deployed.
func (d *deployment) fitWorkflows(ctx context.Context, u *Upload, o *Options) (*Upload, error) {
	names := slices.Sorted(maps.Keys(binding.MapWorkflows(u.External)))
	if len(names) == 0 {
		return u, nil
	}
	outdated, raised, err := d.findOutdated(ctx, plan.Format)
	if err != nil {
		return nil, err
	}
	if len(outdated) == 0 {
		if u, err = d.fitConcurrency(u, o); err != nil {
			return nil, err
		}
		if !o.AllowMissing {
			return u, nil
		}
		r, err := d.ask(ctx, requestList, &request{})
		if err != nil {
			return nil, err
		}
		return d.omitUnfitWorkflows(cmp.Or(r.Table, new(plan.Table)), u, o), nil
	}
	unfit := map[string]error{}
	for _, name := range names {
		unfit[name] = fmt.Errorf("the workflow %s needs 0.4.0 on all nodes and gateways, but %s; "+
			"update or remove each one, and deploy again", name, strings.Join(outdated, ", and "))
	}
	if raised { // the workflow may have runs
		return nil, unfit[names[0]]
	} else if !o.AllowMissing {
		return nil, fmt.Errorf("%w, or pass --allow-missing to let each use throw", unfit[names[0]])
	}
	return d.omitWorkflows(u, unfit), nil
}

// fitConcurrency refuses a concurrency.limit while a node would ignore it, and returns u as it can
// be deployed. 0.4.0 has deployed such projects with --allow-missing.
func (d *deployment) fitConcurrency(u *Upload, o *Options) (*Upload, error) {
	old := slices.IndexFunc(d.members, func(m member) bool { return !m.Windows })
	unfit := map[string]error{}
	for _, b := range u.External {
		if !b.DeclaresWorkflow() {
			continue
		}

		switch limit := b.ReadWorkflowSettings().Limit; {
		case limit == 0:
		case old >= 0:
			unfit[b.Target] = fmt.Errorf("the concurrency.limit of the workflow %s needs 0.5.0 on "+
				"all nodes, but %s may run an older version; update or remove each one, or remove "+
				"the limit", b.Target, d.nameOf(d.members[old].Node))
			if !o.AllowMissing {
				return nil, unfit[b.Target]
			}
		case limit < len(d.members):
			warning := fmt.Sprintf("the workflow %s has a concurrency.limit of %d, but each of the "+
				"%d nodes runs at least one run; to keep runs apart, let them take a lock from an "+
				"object", b.Target, limit, len(d.members))
			if !slices.Contains(d.result.Warnings, warning) {
				d.result.Warnings = append(d.result.Warnings, warning)
			}
		}
	}
	return d.omitWorkflows(u, unfit), nil
}

// omitUnfitWorkflows makes --allow-missing cover the new workflows that the table would refuse.
// 0.3.0 has deployed such projects with that flag, such as two environments with one workflow name.
func (d *deployment) omitUnfitWorkflows(t *plan.Table, u *Upload, o *Options) *Upload {
	if !o.AllowMissing || o.Dev {
		return u
	}
	code := &plan.Code{External: u.External, ExportNames: u.ExportNames}
	for _, m := range d.members {
		code.GoClasses = append(code.GoClasses, m.Classes...)
	}
	return d.omitWorkflows(u, t.FindUnfitWorkflows(u.Worker, code))
}

// omitWorkflows returns u with some workflows missing, and warns with the reason for each.
func (d *deployment) omitWorkflows(u *Upload, why map[string]error) *Upload {
	if len(why) == 0 {
		return u
	}
	rest := *u
	rest.External, rest.Missing = nil, map[string]string{}
	maps.Copy(rest.Missing, u.Missing)
	for _, b := range u.External {
		if b.Kind != binding.Workflow || why[b.Target] == nil {
			rest.External = append(rest.External, b)
		} else if b.Name != "" {
			rest.Missing[b.Name] = string(b.Kind)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(why)) {
		d.result.Warnings = append(d.result.Warnings, why[name].Error())
	}
	return &rest
}

// warnOfOrphans counts the unfinished runs of the workflows that the deployment has removed. The
// table's owner has warned already, so a sender that cannot or may not count says nothing.
func (d *deployment) warnOfOrphans(ctx context.Context) {
	finder, ok := d.sender.(actor.Finder)
	if !ok || len(d.orphaned) == 0 {
		return
	}
	const page = 1000
	ctx, cancel := context.WithTimeout(ctx, abortTime)
	defer cancel()
	for _, class := range d.orphaned {
		count, more := 0, ""
		for _, state := range []string{"running", "undoing", "stuck", "paused"} {
			found, err := finder.Find(ctx, actor.Query{Class: class, Index: runs.Index, From: state,
				To: state, Limit: page})
			count += len(found)
			if err != nil || len(found) == page {
				more = " or more"
			}
		}
		if count > 0 {
			d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("unfinished runs of %s: %d%s; "+
				"list them with runs %[1]s", class, count, more))
		}
	}
}
