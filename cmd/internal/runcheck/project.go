package runcheck

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/preview"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
)

// unknownSecret stands for a secret that only the cluster has, which never hands one out.
const unknownSecret = "unknown-to-runs-check"

// FindWorkflow returns the class of the workflow that has name as its class, its name or its
// class_name, in this order. It returns "" if there is none.
func FindWorkflow(all []ops.Workflow, name string) (class string, _ error) {
	var exporters []string
	for _, w := range all {
		if w.Class == name || w.Name == name {
			return w.Class, nil
		} else if w.Export == name {
			class, exporters = w.Class, append(exporters, w.Name)
		}
	}
	if len(exporters) > 1 {
		return "", fmt.Errorf("cannot choose a workflow: %s have the class_name %s; give one of "+
			"these names", strings.Join(exporters, " and "), name)
	}
	return class, nil
}

// ListWorkflows returns the workflows of a project, and those that only its deployed Worker has,
// because their runs would be stuck.
func ListWorkflows(o *hook.Outline, deployed *plan.Table) (all []ops.Workflow) {
	bindings := slices.Clone(o.External)
	if w := deployed.Workers[o.Worker]; w != nil {
		for _, v := range w.Running() {
			bindings = append(bindings, v.External...)
		}
	}
	seen := map[string]bool{}
	for _, b := range bindings {
		if class := binding.NameWorkflowClass(b.Target); b.DeclaresWorkflow() && !seen[class] {
			seen[class] = true
			all = append(all,
				ops.Workflow{Class: class, Name: b.Target, Export: b.Export, Worker: o.Worker})
		}
	}
	return all
}

// Project is a Workers project whose workflows are checked.
type Project struct {
	hook.Project                // with Deployed
	From         overlay.Config // the cluster
	Classes      []actor.Class  // of this build, which the project may bind
	Warnings     io.Writer

	IsStored bool         // the code comes from the cluster, so no local file has its secrets
	Parent   hook.Process // in a node: the engine whose memory budget the replay shares
	Copies   string       // their directory, which is removed with all in it; empty: a temporary one

	Secrets func(worker string) map[string]string // in a node: the real ones, for Foresee

	mayNotReplay bool // Foresee runs no code, and judges all runs by the names of their steps
}

// Start bundles the project, and runs it as a preview until stop is called. So code outside of
// steps finds copies of the objects and stores that it calls, and the cluster does not change.
func (p *Project) Start(ctx context.Context) (engine hook.Process, stop func(), _ error) {
	built, err := hook.Workers.Build(ctx, p.Project, nil)
	if err != nil {
		return nil, nil, err
	}
	if built.NoV8 != nil {
		return nil, nil, fmt.Errorf("cannot replay the runs on V8: %w", built.NoV8)
	}
	for _, text := range built.Warnings {
		fmt.Fprintf(p.Warnings, "warning: %s\n", text)
	}
	secrets, unknown, err := p.collectSecrets(built.Upload, unknownSecret)
	if err != nil {
		return nil, nil, err
	}
	if len(unknown) > 0 {
		fmt.Fprintf(p.Warnings, "note: the secrets %s have stand-ins; if code outside of steps "+
			"needs their values, put them into .dev.vars\n", strings.Join(unknown, ", "))
	}
	return p.startPreview(ctx, built.Upload, secrets, nil)
}

// startPreview runs u until stop is called. offline may be nil.
func (p *Project) startPreview(ctx context.Context, u *deploy.Upload,
	secrets map[string]map[string]string,
	offline hook.Offline) (engine hook.Process, stop func(), err error) {
	dir := p.Copies
	if dir == "" {
		if dir, err = os.MkdirTemp("", "ringfence-check-"); err != nil {
			return nil, nil, err
		}
	}
	previewer, done := preview.New(), make(chan struct{})
	own, cancel := context.WithCancel(ctx)
	go func() {
		defer close(done)
		previewer.Run(own, preview.Config{Dir: dir, From: p.From, Classes: p.Classes,
			Secrets: func(worker string) map[string]string { return secrets[worker] },
			Logger:  slog.New(slog.NewTextHandler(p.Warnings, nil)), Lifetime: math.MaxInt64 / 2,
			Engine: func(log *slog.Logger) hook.Process {
				engine = hook.Workers.Start(hook.Config{Dev: true, SkipCopied: true,
					NoTriggers: true, NodeJS: p.NodeJS, Logger: log, Offline: offline, Parent: p.Parent})
				return engine
			}})
	}()
	stop = func() {
		cancel()
		<-done
	}
	if _, err := previewer.Start(ctx, u); err != nil {
		stop()
		return nil, nil, fmt.Errorf("cannot run the project: %w", err)
	}
	return engine, stop, nil
}

// collectSecrets returns the secrets by Worker. Many libraries throw without their key, although
// only a step would use it, so each secret that is not known here gets a stand-in. unknown names
// those of u.
func (p *Project) collectSecrets(u *deploy.Upload,
	standIn string) (all map[string]map[string]string, unknown []string, err error) {
	var local map[string]string
	if !p.IsStored {
		local, err = hook.Workers.ReadSecrets(p.Project)
	}
	if err != nil {
		return nil, nil, err
	}

	all = map[string]map[string]string{u.Worker: {}}
	for worker, w := range p.Deployed.Workers {
		all[worker] = map[string]string{}
		for name := range w.Secrets {
			all[worker][name] = standIn
		}
	}
	own := all[u.Worker]
	for _, name := range u.Required {
		own[name] = standIn
	}

	for _, name := range slices.Sorted(maps.Keys(own)) {
		if value, ok := local[name]; ok {
			own[name] = value
		} else {
			unknown = append(unknown, cli.OnLine(name))
		}
	}
	return all, unknown, nil
}
