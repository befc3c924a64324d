package devcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/devcmd/dev"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
)

// devProject keeps the node of `dev` on the newest good version of each Worker.
type devProject struct {
	given   []hook.Project  // by the flags
	from    *overlay.Config // nil without --from
	say     io.Writer
	watcher *dev.Watcher
	node    string // its --listen address
	data    string // the real path of --data
	migrate bool

	followed [2][]string  // the files and the trees
	workers  []*devWorker // the first has the web port
	bound    map[string]*boundWorker
	copied   *plan.Table // that of from; nil before the first build
}

func newDevProject(o *devOptions, say io.Writer, node string) (*devProject, error) {
	data, err := filepath.Abs(o.data)
	if err == nil {
		data, err = filepath.EvalSymlinks(data)
	}
	if err != nil {
		return nil, err
	}
	w, err := dev.Watch(".", nil)
	if err != nil {
		return nil, unwatched(err)
	}
	p := &devProject{given: o.listProjects(), say: say, watcher: w, node: node, data: data,
		migrate: o.migrate, bound: map[string]*boundWorker{}}
	if o.session() {
		p.from = &o.from
	}
	return p, nil
}

// update builds the Workers, and deploys those that have changed. It says nothing twice in a row:
// its own output may be in a file that it watches.
func (p *devProject) update(ctx context.Context) {
	p.buildAll(ctx)
	p.followInputs()
	named := p.checkNames()
	for _, w := range p.workers {
		if w.err != nil {
			p.reportFailure(ctx, w, w.err)
		}
	}
	if !named {
		return
	}
	names := p.gatherWorkers(ctx)
	for _, name := range names {
		if w := p.findWorker(name); w == nil {
			p.deployBound(ctx, p.bound[name], p.listKept(names, nil))
		} else if w.err == nil {
			p.deployWorker(ctx, w, names)
		}
	}
}

func (p *devProject) buildAll(ctx context.Context) {
	known := map[string]*devWorker{}
	for _, w := range p.workers {
		known[w.which.Config] = w
	}
	p.workers = nil
	projects, deployed := slices.Clone(p.given), p.readDeployed(ctx)
	for i := 0; i < len(projects); i++ {
		which := projects[i]
		which.Data, which.Output = p.data, p.say
		w := cmp.Or(known[which.Config], &devWorker{which: which, devReport: devReport{say: p.say}})
		w.which.Deployed = deployed
		p.workers = append(p.workers, w)
		w.build(ctx)
		if w.outline != nil {
			projects = append(projects, listAuxiliary(which, w.outline)...)
		}
	}
}

// checkNames reports whether each Worker has a name of its own. Until then nothing may be deployed:
// a deployment removes the Workers that it is not told to keep, and may take over their classes.
func (p *devProject) checkNames() bool {
	for _, w := range p.workers {
		if w.outline == nil {
			return false
		}
		if first := p.findWorker(w.outline.Worker); first != w {
			w.err = cmp.Or(w.err, fmt.Errorf("cannot run %s: %s also has the name %s; give each "+
				"Worker its own", w.which.Config, cmp.Or(first.which.Config, "the first Worker"),
				w.outline.Worker))
			return false
		}
	}
	return true
}

// findWorker returns the Worker whose Wrangler file has a name, or nil.
func (p *devProject) findWorker(name string) *devWorker {
	for _, w := range p.workers {
		if w.outline != nil && w.outline.Worker == name {
			return w
		}
	}
	return nil
}

// gatherWorkers returns the Workers of the session in the order of deployment. With --from, that
// includes the bound ones, which it fetches.
func (p *devProject) gatherWorkers(ctx context.Context) []string {
	var own []string
	for _, w := range p.workers {
		own = append(own, w.outline.Worker)
	}
	used := map[string]bool{}
	names := bound.ListWorkers(own, func(name string) []binding.Binding {
		if w := p.findWorker(name); w != nil {
			return w.listBindings()
		}
		if p.from == nil {
			return nil
		}
		used[name] = true
		return p.fetchBound(ctx, name)
	})
	maps.DeleteFunc(p.bound, func(name string, _ *boundWorker) bool { return !used[name] })
	return slices.DeleteFunc(names, func(name string) bool {
		return !used[name] && !slices.Contains(own, name)
	})
}

// listKept returns the Workers that a deployment must keep. A renamed Worker keeps its old name
// until its own deployment, which takes over the classes.
func (p *devProject) listKept(names []string, deploying *devWorker) []string {
	keep := slices.Clone(names)
	for _, w := range p.workers {
		if w != deploying && w.deployed != nil {
			keep = append(keep, w.deployed.Upload.Worker)
		}
	}
	return keep
}

// deployWorker deploys w if it has changed, or if Workers have joined or left the session.
func (p *devProject) deployWorker(ctx context.Context, w *devWorker, names []string) {
	names = slices.Sorted(slices.Values(names))
	if sameBuild(w.last, w.deployed) && slices.Equal(names, w.beside) {
		if w.said != "" {
			w.said = ""
			fmt.Fprintf(p.say, "Deployed %s: it is the last good version again.\n", w.outline.Worker)
		}
		return
	}
	began := time.Now()
	o := deploy.Options{Keep: p.listKept(names, w), Secrets: w.last.Secrets}
	if w != p.workers[0] {
		o.Hosts = []string{plan.NoHost}
	}
	result, err := p.deploy(ctx, w.last.Upload, o)
	if err != nil || ctx.Err() != nil {
		p.reportFailure(ctx, w, err)
		return
	}
	w.deployed, w.beside, w.said = w.last, names, ""
	took := w.took + time.Since(began)
	result.Warnings = append(result.Warnings, p.prepareStores(ctx, w.outline)...)
	w.reportDeployed(ctx, result, took)
}

// prepareStores applies a Worker's migrations if --migrate is set, and returns the warnings about
// its stores in the node of `dev`.
func (p *devProject) prepareStores(ctx context.Context, outline *hook.Outline) []string {
	if len(outline.Databases)+len(outline.Skipped) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, deployTime)
	defer cancel()
	cl, err := client.Dial(ctx, []string{p.node}, &client.Options{Timeout: deployTime})
	if err != nil {
		return []string{"cannot check the databases: " + err.Error()}
	}
	defer cl.Close()

	if p.migrate {
		if err := hook.Workers.Migrate(ctx, cl, outline, p.say); err != nil {
			// The test kits in users' projects look for this sentence.
			fmt.Fprintf(p.say, "%v\nThe migrations failed. Fix them, and restart dev.\n", err)
		}
	}
	return hook.Workers.CheckStores(ctx, cl, outline)
}

// deployTime bounds a deployment to the node of `dev`.
const deployTime = 2 * time.Minute

func (p *devProject) deploy(ctx context.Context, u *deploy.Upload,
	o deploy.Options) (*deploy.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, deployTime)
	defer cancel()
	cl, err := client.Dial(ctx, []string{p.node}, &client.Options{})
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	if err := p.saveEdits(ctx, cl, u); err != nil {
		return nil, err
	}
	o.Dev = true
	return deploy.Deploy(ctx, cl, u, o)
}

// followInputs watches the inputs of all builds.
func (p *devProject) followInputs() {
	var files, trees []string
	for _, w := range p.workers {
		f, t := w.listInputs()
		files, trees = append(files, f...), append(trees, t...)
	}
	slices.Sort(files)
	slices.Sort(trees)
	if slices.Equal(files, p.followed[0]) && slices.Equal(trees, p.followed[1]) {
		return
	}
	p.followed = [2][]string{files, trees}
	if err := p.watcher.Follow(dev.Inputs(files, trees, p.data)); err != nil {
		fmt.Fprintf(p.say, "Warning: %v\n", unwatched(err))
	}
	p.watcher.Signal() // nothing watched the new ones during the build
}

func (p *devProject) reportFailure(ctx context.Context, w *devWorker, err error) {
	if ctx.Err() != nil || err.Error() == w.said {
		return
	}
	w.said = err.Error()
	fmt.Fprintln(p.say, strings.TrimSpace(w.said))
	if w.deployed != nil || p.hasEarlier(ctx, w) {
		fmt.Fprintln(p.say, "The build failed. The last good version keeps running.")
	} else {
		fmt.Fprintln(p.say, "The build failed. The project is deployed when you have fixed it.")
	}
}

// hasEarlier reports whether the node runs a version of w from an earlier session.
func (p *devProject) hasEarlier(ctx context.Context, w *devWorker) bool {
	table, err := readTable(ctx, []string{p.node}, &client.Options{})
	if err == nil && len(p.workers) > 1 && w.outline != nil {
		return table.Workers[w.outline.Worker] != nil
	}
	return err == nil && len(table.Workers) > 0
}
