package objectcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
)

// checkedProject is the Workers project of runs check.
type checkedProject struct {
	which  hook.Project
	engine shell.EngineFlags

	// isNamed says that a flag asks for a project. Otherwise the command must work as it does
	// without one, unless the project of the directory has or had workflows.
	isNamed bool
	outline *hook.Outline // nil: there is no project
}

// parseCheckedScope is ops.ParseScope, and also takes the name of a workflow for a class.
func parseCheckedScope(text string) (actor.ID, error) {
	if binding.IsWorkflowName(text) {
		return actor.ID{Class: text}, nil
	} else if id, err := parseInspected(text); err == nil {
		return id, nil
	}
	return ops.ParseScope(text)
}

func (p *checkedProject) read(a *shell.App, c *cobra.Command) (err error) {
	p.isNamed = slices.ContainsFunc([]string{"config", "env", "engine", "nodejs"},
		c.Flags().Changed)
	switch {
	case p.isNamed && hook.Workers == nil:
		return fmt.Errorf("cannot check the Workers project: %w", hook.ErrNotLinked)
	case !p.isNamed && (hook.Workers == nil || hook.FindProject() == ""):
		return nil
	}
	if err := p.engine.Check(c); err != nil {
		return err
	}
	p.engine.Apply(&p.which)
	p.which.Output = a.Err
	p.outline, err = hook.Workers.ReadOutline(p.which)
	if err != nil && !p.isNamed && slices.ContainsFunc(a.Classes, isOwnFlow) {
		fmt.Fprintf(a.Err, "warning: the Workers project is not checked: %v\n", err)
		return nil
	}
	return err
}

// start adds the project to o, if the check concerns it.
func (p *checkedProject) start(ctx context.Context, a *shell.App, cl *shell.Asker,
	f *shell.ClientFlags, o *runcheck.Options) (stop func(), err error) {
	stop = func() {}
	if p.outline == nil {
		return stop, nil
	}
	if takesPart, err := p.selectWorkflows(ctx, cl, o); err != nil || !takesPart {
		return stop, err
	}
	for _, file := range p.outline.Auxiliary {
		fmt.Fprintf(a.Err, "note: to check an auxiliary Worker, pass --config %s\n", file)
	}
	if !slices.ContainsFunc(a.Classes, isOwnFlow) {
		o.Classes = nil // or the flows of the cluster's program would count as dropped
	}
	project := runcheck.Project{Project: p.which, Classes: a.Classes, Warnings: a.Err,
		From: overlay.Config{Servers: f.Servers, TLS: f.TLS, Token: f.FindToken()}}
	o.Engine, stop, err = project.Start(ctx)
	return stop, err
}

// selectWorkflows sets o.Workflows, and replaces the name of one in o.Scope with its class.
func (p *checkedProject) selectWorkflows(ctx context.Context, cl *shell.Asker,
	o *runcheck.Options) (takesPart bool, err error) {
	if !p.isNamed && !slices.ContainsFunc(p.outline.External, binding.Binding.DeclaresWorkflow) {
		if all, err := cl.ListRunClasses(ctx); err != nil || len(all.Workflows) == 0 {
			return false, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if p.which.Deployed, _, err = deploy.List(ctx, cl.Conn); err != nil {
		return false, err
	}
	all := runcheck.ListWorkflows(p.outline, p.which.Deployed)
	if o.Scope.Class == "" {
		o.Workflows = all
		return p.isNamed || len(all) > 0, nil
	}
	isScope := func(c actor.Class) bool { return c.Name() == o.Scope.Class }
	if slices.ContainsFunc(o.Classes, isScope) {
		return false, nil
	}
	class, err := runcheck.FindWorkflow(all, o.Scope.Class)
	if class != "" {
		o.Scope.Class, o.Workflows = class, all
	} else if err == nil && len(all) > 0 && !slices.ContainsFunc(o.Classes, isOwnFlow) {
		var names []string
		for _, w := range all {
			names = append(names, w.Name)
		}
		err = fmt.Errorf("cannot find the workflow %s: the project has %s", o.Scope.Class,
			strings.Join(names, ", "))
	}
	return class != "", err
}
