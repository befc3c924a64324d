package devcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/deploycmd"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

// devWorker is a Worker that `dev` builds from a Wrangler file.
type devWorker struct {
	devReport
	which hook.Project

	outline *hook.Outline // of the last valid Wrangler file; nil: none in this session
	last    *hook.Built
	err     error         // of the last build
	took    time.Duration // of the last build

	deployed *hook.Built    // the last that the node has taken; nil: none in this session
	beside   []string       // all Workers of the session at that time
	engine   program.Engine // of deployed
	said     string         // the last failure; empty after a success
}

func (w *devWorker) build(ctx context.Context) {
	began := time.Now()
	w.last, w.err = hook.Workers.Build(ctx, w.which, w.last)
	w.took = time.Since(began)
	if w.last.Outline != nil {
		w.outline = w.last.Outline
	}
}

// listBindings also returns the bindings of the running version, which stays if the new one fails.
func (w *devWorker) listBindings() []binding.Binding {
	if w.deployed == nil {
		return w.outline.External
	}
	return slices.Concat(w.outline.External, w.deployed.Upload.External)
}

// listInputs returns the files and directories that the last build has read. Any file might mend
// a failed build, so then it adds the whole project.
func (w *devWorker) listInputs() (files, trees []string) {
	files, trees = slices.Clone(w.last.Files), slices.Clone(w.last.Trees)
	home := filepath.Dir(w.which.Config)
	if w.which.Config == "" || w.which.Auxiliary {
		home = hook.FindProject()
	}
	if dir, err := filepath.Abs(home); w.err != nil && err == nil {
		if dir, err = filepath.EvalSymlinks(dir); err == nil {
			trees = append(trees, dir)
			files = append(files, filepath.Join(dir, "node_modules"))
		}
	}
	return files, trees
}

func sameBuild(a, b *hook.Built) bool {
	return b != nil &&
		reflect.DeepEqual(a.Upload, b.Upload) && maps.Equal(a.Secrets, b.Secrets) &&
		slices.Equal(a.Lacks, b.Lacks) && slices.Equal(a.Warnings, b.Warnings)
}

func (w *devWorker) reportDeployed(ctx context.Context, r *deploy.Result, took time.Duration) {
	built := w.deployed
	missing := binding.WarnOfLacks(slices.Concat(built.Lacks, built.Load(ctx)))
	_, unsupported := deploycmd.FindUnsupported(ctx, built, false)
	if ctx.Err() != nil {
		return
	}
	w.warn(slices.Concat(built.Warnings, missing, unsupported, r.Warnings))
	w.showClasses(r.Classes)
	deploycmd.WriteStores(w.say, r.Stores, w.stores)
	deploycmd.WriteWorkflows(w.say, r.Workflows, w.workflows)
	w.stores, w.workflows = r.Stores, r.Workflows
	if r.Engine != cmp.Or(w.engine, program.QuickJS) {
		fmt.Fprintf(w.say, "%s runs on the engine %s.\n", r.Worker, r.Engine)
	}
	w.engine = r.Engine
	fmt.Fprintf(w.say, "Deployed %s in %.1f s.\n", r.Worker, took.Seconds())
}

// devReport prints the news about one Worker.
type devReport struct {
	say       io.Writer
	classes   map[string]string
	stores    map[string]string
	workflows map[string]string
	warned    []string
}

// warn prints the warnings that the last version did not have.
func (r *devReport) warn(all []string) {
	for _, text := range all {
		if !slices.Contains(r.warned, text) {
			fmt.Fprintf(r.say, "Warning: %s\n", text)
		}
	}
	r.warned = all
}

// showClasses prints the names in the cluster that are new.
func (r *devReport) showClasses(classes map[string]string) {
	for _, class := range slices.Sorted(maps.Keys(classes)) {
		if r.classes[class] != classes[class] {
			fmt.Fprint(r.say, deploycmd.ClassLine(r.say, class, classes[class]))
		}
	}
	r.classes = classes
}
