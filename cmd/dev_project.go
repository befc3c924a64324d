package cmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/dev"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

func (o *devOptions) addProject(c *cobra.Command) {
	c.Flags().Var((*configFlag)(&o.config), "config",
		"the Wrangler `file` of a Workers project (default: the nearest one)")
	c.Flags().StringVar(&o.env, "env", "", "`name` of an environment in the Wrangler file")
}

// checkProject decides whether there is a Workers project to run.
func (o *devOptions) checkProject(c *cobra.Command) error {
	home := hook.FindProject()
	if home != "." && (o.config != "" || hook.Workers == nil || dev.HasProgram(".") ||
		goRunPackage() != "") {
		home = "" // a Go program below a project is not part of it
	}
	if o.project = o.config != "" || home != ""; !c.Flags().Changed("data") {
		o.data = filepath.Join(home, o.data) // the same objects from every subdirectory
	}
	if st, err := os.Stat(o.config); o.config != "" && (err != nil || st.IsDir()) {
		return usagef(c, "--config %s: no such file", cli.Shown(o.config))
	}
	switch {
	case !o.project && o.env != "":
		return usagef(c, "--env needs a Wrangler file in this directory, or --config")
	case !o.project || hook.Workers != nil:
	case o.config != "" || o.env != "" || !dev.HasProgram(".") && goRunPackage() == "":
		return fmt.Errorf("cannot run the Workers project: %w", hook.ErrNotLinked)
	default: // the Go program beside it runs, as it always has
		o.project = false
		fmt.Fprintf(c.ErrOrStderr(), "The Workers project is left out: %v.\n", hook.ErrNotLinked)
	}
	return nil
}

// devProject keeps the node of `dev` on the newest good version of a Workers project.
type devProject struct {
	which   hook.Project
	say     io.Writer
	watcher *dev.Watcher
	node    string // its --listen address
	data    string // the real path of --data

	followed [2][]string // the files and the trees
	last     *hook.Built
	deployed *hook.Built // the last that the node has taken; nil: none in this session
	classes  map[string]string
	said     string // the last failure; empty after a success
	warned   []string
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
	return &devProject{say: say, watcher: w, node: node, data: data, which: hook.Project{
		Config: o.config, Env: o.env, Dev: true, Data: data, Output: say}}, nil
}

// deployTime bounds a deployment to the node of `dev`.
const deployTime = 2 * time.Minute

// update builds the project, and deploys it if it has changed. It says nothing twice in a row:
// its own output may be in a file that it watches.
func (p *devProject) update(ctx context.Context) {
	began := time.Now()
	built, err := hook.Workers.Build(ctx, p.which, p.last)
	p.last = built
	p.follow(built, err != nil)
	var result *deploy.Result
	if err == nil && !sameBuild(built, p.deployed) {
		result, err = p.deploy(ctx, built)
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		p.failed(ctx, err)
	case result != nil:
		took := time.Since(began)
		missing := missingWarnings(slices.Concat(built.Missing, built.Load(ctx)))
		_, unsupported := findUnsupported(ctx, built, false)
		p.warn(slices.Concat(built.Warnings, missing, unsupported, result.Warnings))
		p.deployed, p.said = built, ""
		p.showClasses(result.Classes)
		fmt.Fprintf(p.say, "Deployed %s in %.1f s.\n", result.Worker, took.Seconds())
	case p.said != "":
		p.said = ""
		fmt.Fprintf(p.say, "Deployed %s: it is the last good version again.\n", built.Upload.Worker)
	}
}

func (p *devProject) deploy(ctx context.Context, built *hook.Built) (*deploy.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, deployTime)
	defer cancel()
	cl, err := client.Dial(ctx, []string{p.node}, &client.Options{})
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	return deploy.Deploy(ctx, cl, built.Upload, deploy.Options{Dev: true, Secrets: built.Secrets})
}

func sameBuild(a, b *hook.Built) bool {
	return b != nil &&
		reflect.DeepEqual(a.Upload, b.Upload) && maps.Equal(a.Secrets, b.Secrets) &&
		slices.Equal(a.Missing, b.Missing) && slices.Equal(a.Warnings, b.Warnings)
}

// follow watches what a build has read. What would mend a failed one is not known, so then it
// watches the whole project.
func (p *devProject) follow(built *hook.Built, failed bool) {
	files, trees := slices.Clone(built.Files), slices.Clone(built.Trees)
	home := filepath.Dir(p.which.Config)
	if p.which.Config == "" {
		home = hook.FindProject()
	}
	if dir, err := filepath.Abs(home); failed && err == nil {
		if dir, err = filepath.EvalSymlinks(dir); err == nil {
			trees = append(trees, dir)
			files = append(files, filepath.Join(dir, "node_modules"))
		}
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

func (p *devProject) failed(ctx context.Context, err error) {
	if err.Error() == p.said {
		return
	}
	p.said = err.Error()
	fmt.Fprintln(p.say, strings.TrimSpace(p.said))
	if p.deployed != nil || p.hasEarlier(ctx) {
		fmt.Fprintln(p.say, "The build failed. The last good version keeps running.")
	} else {
		fmt.Fprintln(p.say, "The build failed. The project is deployed when you have fixed it.")
	}
}

// hasEarlier reports whether the node runs a version of an earlier session.
func (p *devProject) hasEarlier(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	cl, err := client.Dial(ctx, []string{p.node}, &client.Options{})
	if err != nil {
		return false
	}
	defer cl.Close()
	table, _, err := deploy.List(ctx, cl)
	return err == nil && len(table.Workers) > 0
}

// missingWarnings leaves out the bindings, which the deployment names.
func missingWarnings(missing []string) (all []string) {
	for _, what := range missing {
		if !strings.HasPrefix(what, "the binding ") {
			all = append(all, what+" is not supported by Ringfence")
		}
	}
	return all
}

// warn prints the warnings that the last version did not have.
func (p *devProject) warn(all []string) {
	for _, text := range all {
		if !slices.Contains(p.warned, text) {
			fmt.Fprintf(p.say, "Warning: %s\n", text)
		}
	}
	p.warned = all
}

// showClasses prints the names in the cluster that are new.
func (p *devProject) showClasses(classes map[string]string) {
	for _, class := range slices.Sorted(maps.Keys(classes)) {
		if p.classes[class] != classes[class] {
			fmt.Fprintf(p.say, "Class %s is %s in the cluster.\n", class, classes[class])
		}
	}
	p.classes = classes
}
