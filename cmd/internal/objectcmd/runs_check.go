package objectcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func runsCheckCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var o runcheck.Options
	var project checkedProject
	var asJSON bool
	c := &cobra.Command{
		Use:   "check [CLASS[/KEY]]",
		Short: "Find the stored runs that new code would break",
		Long: `Replay a cluster's unfinished runs with this build's flows, and name those that
it would break. Run it with the new build of your program, before the release.

In a Workers project, or with --config, it bundles the project and replays the
runs of its workflows. Code outside of steps then calls copies of objects and
stores, as under "dev --from". CLASS may be a workflow's name or class_name.

The runs are read as by "export" and replayed in this process. No step begins,
and nothing in the cluster changes. Code outside of steps does run.

The exit code is 1 if a run would break or could not be read. Runs that are
already stuck at the same step are listed, but do not fail the check.`,
		Example: fmt.Sprintf("  %[1]s runs check\n  %[1]s runs check Checkout --json\n"+
			"  %[1]s runs check --env production", a.Name),
		Args: shell.Between(0, 1),
	}
	f.AddForEach(c)
	c.Flags().BoolVar(&o.AllowRenamed, "allow-renamed", false,
		"only warn about a field or step that looks renamed, unless the run would get stuck")
	shell.AddProjectFlags(c, &project.which)
	project.engine.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if len(args) == 1 {
			if o.Scope, err = parseCheckedScope(args[0]); err != nil {
				return shell.Usagef(c, "%v", err)
			}
		}
		if err := project.read(a, c); err != nil {
			return err
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		o.Classes, o.Timeout = a.Classes, f.Timeout
		stop, err := project.start(c.Context(), a, cl, &f, &o)
		if err != nil {
			return err
		}
		defer stop()
		p := a.NewProgress()
		o.Progress = func(n int) { p.Show("checked %s", shell.Plural(n, "run")) }
		report, err := runcheck.Check(c.Context(), cl.Client, o)
		p.Clear()
		if err != nil {
			return err
		}
		if o.Engine == nil && !slices.ContainsFunc(a.Classes, isOwnFlow) {
			fmt.Fprintln(a.Err, "warning: this program has no flows of its own; run the command "+
				"with the new build of your own program")
		}
		if asJSON {
			return cmp.Or(shell.WriteJSON(a.Out, report), report.Err())
		}
		_, err = fmt.Fprint(a.Out, report.Format())
		return cmp.Or(err, report.Err())
	}
	return c
}

// isOwnFlow reports whether c is a flow, other than that of the benchmarks.
func isOwnFlow(c actor.Class) bool {
	t := hosting.ClassOf(c).Options().Traits
	return t != nil && t.IsFlow && !slices.ContainsFunc(bench.Classes(),
		func(b actor.Class) bool { return b.Name() == c.Name() })
}
