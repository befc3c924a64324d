package devcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/devcmd/dev"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

func (o *devOptions) addProject(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.configs, "config", nil, "the Wrangler `file` of a Worker; may be "+
		"repeated, and the first gets the web port (default: the nearest one)")
	c.Flags().StringVarP(&o.env, "env", "e", "", "`name` of an environment in the Wrangler file")
	c.Flags().BoolVar(&o.replays, "replay", false,
		"replay workflow runs after every step, to find code that breaks when replayed")
	c.Flags().BoolVar(&o.migrate, "migrate", false,
		"apply pending D1 migrations at startup and after each reload; not with --live")
}

// checkProject decides whether there is a Workers project to run.
func (o *devOptions) checkProject(c *cobra.Command) error {
	home := hook.FindProject()
	if home != "." && (len(o.configs) > 0 || hook.Workers == nil || dev.HasProgram(".") ||
		goRunPackage() != "") {
		home = "" // a Go program below a project is not part of it
	}
	o.project = len(o.configs) > 0 || home != ""
	if !c.Flags().Changed("data") {
		o.data = filepath.Join(home, o.data) // the same objects from every subdirectory
	}
	if err := o.checkConfigs(c); err != nil {
		return err
	}
	switch {
	case !o.project && o.env != "":
		return shell.Usagef(c, "--env needs a Wrangler file in this directory, or --config")
	case !o.project && o.engine.Engine != "":
		return shell.Usagef(c, "--engine needs a Wrangler file in this directory, or --config")
	case !o.project && o.replays:
		return shell.Usagef(c, "--replay needs a Wrangler file in this directory, or --config")
	case !o.project && o.migrate:
		return shell.Usagef(c, "--migrate needs a Wrangler file in this directory, or --config")
	case o.migrate && len(o.from.Live) > 0:
		return shell.Usagef(c, "--migrate excludes --live: it could change a real database")
	case !o.project || hook.Workers != nil:
	case len(o.configs) > 0 || o.env != "" || !dev.HasProgram(".") && goRunPackage() == "":
		return fmt.Errorf("cannot run the Workers project: %w", hook.ErrNotLinked)
	default: // the Go program beside it runs, as it always has
		o.project = false
		fmt.Fprintf(c.ErrOrStderr(), "The Workers project is left out: %v.\n", hook.ErrNotLinked)
	}
	return nil
}

// checkConfigs checks that the files of --config exist, and drops repeated ones.
func (o *devOptions) checkConfigs(c *cobra.Command) error {
	var files []string
	var seen []os.FileInfo
	for _, file := range o.configs {
		st, err := os.Stat(file)
		if err != nil || st.IsDir() {
			return shell.Usagef(c, "--config %s: no such file", cli.Shown(file))
		}
		if !slices.ContainsFunc(seen, func(other os.FileInfo) bool { return os.SameFile(st, other) }) {
			files, seen = append(files, file), append(seen, st)
		}
	}
	o.configs = files
	return nil
}

// listProjects returns the projects of --config, or else the nearest one, if there is one.
func (o *devOptions) listProjects() (all []hook.Project) {
	if o.project && len(o.configs) == 0 {
		all = []hook.Project{{Env: o.env, Dev: true}}
	}
	for _, file := range o.configs {
		all = append(all, hook.Project{Config: file, Env: o.env, Dev: true})
	}
	for i := range all {
		o.engine.Apply(&all[i])
	}
	return all
}

// listAuxiliary returns the projects that Vite has built together with p.
func listAuxiliary(p hook.Project, outline *hook.Outline) (all []hook.Project) {
	for _, file := range outline.Auxiliary {
		p.Config, p.Auxiliary = file, true
		all = append(all, p)
	}
	return all
}
