package objectcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// selectClass replaces the user's name for a flow or a workflow with the class of its runs.
func (f *runsFlags) selectClass(ctx context.Context, a *shell.App, cl *shell.Asker,
	all *ops.RunClasses) error {
	name := f.filter.Class
	if slices.Contains(all.Flows, name) {
		f.isWorkflow = slices.ContainsFunc(all.Workflows,
			func(w ops.Workflow) bool { return w.Class == name })
		return nil
	}
	class, err := findWorkflowClass(ctx, cl, all, name)
	f.filter.Class, f.isWorkflow = class, true
	if class != "" || err != nil {
		return err
	}
	flows := slices.DeleteFunc(all.Flows,
		func(name string) bool { return slices.Contains(a.BenchNames(), name) })
	for _, w := range all.Workflows {
		if i := slices.Index(flows, w.Class); i >= 0 {
			flows[i] = w.Name
		}
	}
	return fmt.Errorf("cannot find the flow %s: the node has %s", name,
		cmp.Or(strings.Join(flows, ", "), "no flows"))
}

// findWorkflowClass returns "" unless name means a workflow that is deployed, or still has runs.
func findWorkflowClass(ctx context.Context, cl *shell.Asker, all *ops.RunClasses,
	name string) (string, error) {
	class, err := runcheck.FindWorkflow(all.Workflows, name)
	if class != "" || err != nil || all.Workflows == nil || !binding.IsWorkflowName(name) {
		return class, err
	}
	class = binding.NameWorkflowClass(name)
	if binding.IsWorkflowClass(name) {
		class = name
	}
	if hasObjects(all, class) || hosting.ValidateClass(class) != nil {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, shell.DialTimeout)
	defer cancel()
	found, err := cl.Conn.Find(ctx, actor.Query{Class: class, Index: runs.Index, Limit: 1})
	if len(found) == 0 {
		return "", err
	}
	return class, nil
}

func hasObjects(all *ops.RunClasses, class string) bool {
	return slices.Contains(all.Classes, struct{ Class string }{class})
}

// parseInspected is actor.ParseID, and also takes the name of a workflow for a class.
func parseInspected(object string) (id actor.ID, err error) {
	name, key, _ := strings.Cut(object, "/")
	if id, err = actor.ParseID(object); err != nil && binding.IsWorkflowName(name) {
		if _, other := actor.ParseID(binding.NameWorkflowClass(name) + "/" + key); other == nil {
			return actor.ID{Class: name, Key: key}, nil
		}
	}
	return id, err
}

// inspectByName inspects the run of a workflow if the object's class is no class of the cluster,
// but means that workflow. An object that has anything stored comes first.
func inspectByName(ctx context.Context, cl *shell.Asker, id actor.ID,
	q ops.InspectRequest) (i *ops.Inspection, err error) {
	isRefused := false // as a deployer is for any name that is not one of its classes
	if err = hosting.ValidateClass(id.Class); err == nil {
		q.Object = id.String()
		i, err = cl.InspectWith(ctx, q)
		isRefused = transport.CodeOf(err) == transport.CodeForbidden
		if !isRefused && (err != nil || i.Keys > 0 || i.Database > 0 || len(i.Facets) > 0) {
			return i, err
		}
	}
	all, unknown := cl.ListRunClasses(ctx)
	if unknown != nil || hasObjects(all, id.Class) || slices.Contains(all.Flows, id.Class) {
		return i, err
	}
	class, ambiguous := runcheck.FindWorkflow(all.Workflows, id.Class)
	if class == "" && err != nil && !isRefused && all.Workflows != nil {
		class = binding.NameWorkflowClass(id.Class) // it may have been deployed
	}
	if class == "" {
		return i, cmp.Or(ambiguous, err)
	}
	q.Object = class + "/" + id.Key
	return cl.InspectWith(ctx, q)
}

// listOpenSteps returns the open steps of a workflow's run, as NAME#OCCURRENCE. A name that is not
// empty chooses among them.
func listOpenSteps(r *ops.InspectedRun, name string) (open []string) {
	for _, s := range r.Steps {
		full := fmt.Sprintf("%s#%d", s.Name, s.Occurrence)
		if s.Open && (name == "" || name == s.Name || name == full) {
			open = append(open, full)
		}
	}
	return open
}

// keepRunsAtStep returns the runs of a workflow that have an open step of this name, or have ended
// at it. It inspects those whose entries name another step.
func keepRunsAtStep(ctx context.Context, cl *shell.Asker, all []ops.Run,
	step string) ([]ops.Run, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var wg sync.WaitGroup
	room := make(chan struct{}, repairsAtOnce)
	for n := 0; n < len(all) && ctx.Err() == nil; n++ {
		r := &all[n]
		if r.Step == step || !r.Ended.IsZero() {
			continue
		}
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			i, err := cl.InspectWith(ctx, ops.InspectRequest{Object: r.Object})
			if err != nil {
				fail(fmt.Errorf("cannot read the steps of %s: %w", cli.OnLine(r.Object), err))
			} else if i.Run != nil && len(listOpenSteps(i.Run, step)) > 0 {
				r.Step = step
			}
		})
	}
	wg.Wait()
	all = slices.DeleteFunc(all, func(r ops.Run) bool { return r.Step != step })
	return all, context.Cause(ctx)
}

// chooseStep says why a repair does not fit the steps of a workflow's run, or returns "". It
// narrows resolve to one occurrence, since the name may come again before the confirmation.
func (f *repairFlags) chooseStep(r *ops.InspectedRun) (why string) {
	const most = 5
	describe := func(names []string) string {
		if len(names) > most {
			return fmt.Sprintf("%q and %d more", names[:most], len(names)-most)
		}
		return fmt.Sprintf("%q", names)
	}
	open := listOpenSteps(r, f.filter.Step)
	switch {
	case f.repair.Action == runs.Wake && r.State == "paused":
		return "the run is paused; call resume() of its instance, or use runs cancel"
	case len(open) == 0 && f.filter.Step != "":
		return "the run has no such open step; it has " + describe(listOpenSteps(r, ""))
	case f.repair.Action != runs.Resolve:
	case len(open) > 1:
		return fmt.Sprintf("%d steps are open: %s; choose one with --step", len(open),
			describe(open))
	case len(open) == 1:
		f.filter.Step = open[0]
	}
	r.Step = cmp.Or(f.filter.Step, r.Step)
	return ""
}
