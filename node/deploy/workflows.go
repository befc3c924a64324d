package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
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

// FindLastRollback returns the number of the table that has last rolled a Worker back, or 0.
func (f *Follower) FindLastRollback(worker string) uint64 {
	v := f.view.Load()
	if v == nil || v.table.Workers[worker] == nil {
		return 0
	}
	for _, d := range slices.Backward(v.table.Workers[worker].History) {
		if d.Kind == plan.KindRollback && d.Delay == 0 { // with a delay, it completes a rollout
			return d.Number
		}
	}
	return 0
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
