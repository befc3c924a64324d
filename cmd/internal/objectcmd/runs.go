package objectcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// runsFlags are the flags that runs shares with its repairs.
type runsFlags struct {
	shell.ClientFlags
	filter ops.RunsRequest
	asJSON bool

	isWorkflow bool // dialFlow sets it
}

func (f *runsFlags) addTo(c *cobra.Command) {
	f.AddForEach(c)
	f.AddPlace(c)
	fl := c.Flags()
	fl.StringVar(&f.filter.State, "state", "",
		"only runs in this `state`: running, undoing, stuck, paused, done, failed or terminated")
	_ = c.RegisterFlagCompletionFunc("state", // fails only for an unknown flag
		cobra.FixedCompletions(ops.ListRunStates(), cobra.ShellCompDirectiveNoFileComp))
	fl.StringVar(&f.filter.Step, "step", "",
		"only runs at the step with this `name`; in a workflow, any open step, also as NAME#2")
	fl.IntVar(&f.filter.Version, "version", 0, "only runs started by this version of the flow")
	fl.BoolVar(&f.asJSON, "json", false, "print JSON")
}

// checkFilter refuses empty values too: an unset variable in a script must not select every run.
func (f *runsFlags) checkFilter(c *cobra.Command) error {
	for _, name := range []string{"state", "step", "version"} {
		if fl := c.Flag(name); fl.Changed && fl.Value.String() == fl.DefValue {
			return shell.Usagef(c, "--%s %q: no run has that; omit the flag to match all", name,
				fl.Value)
		}
	}
	q := f.filter
	if binding.IsWorkflowName(q.Class) { // it need not be valid as a class
		q.Class = binding.NameWorkflowClass(q.Class)
	}
	if err := q.Check(); err != nil {
		return shell.Usagef(c, "%v", err)
	}
	return nil
}

// NewRuns returns the command runs.
func NewRuns(a *shell.App) *cobra.Command {
	var f runsFlags
	c := &cobra.Command{
		Use:   "runs CLASS",
		Short: "List, repair and check the runs of a flow or workflow",
		Long: `List the runs of a flow by state and key, without waking them. The last line on
stderr counts them by state. Held runs and copies from "rewind --as" are marked.
Use "inspect" to see the steps of one run.

For a workflow, CLASS may also be its name or its class_name.`,
		Example: fmt.Sprintf("  %[1]s runs Order --state stuck\n"+
			"  %[1]s runs retry Order --state stuck --step refund", a.Name),
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return shell.NeedCommand(c, args)
			}
			return shell.Exactly(1)(c, args)
		},
	}
	f.addTo(c)
	// explainFlagError would take CLASS for a subcommand, and run the listing without the flag.
	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if args := c.Flags().Args(); c.HasSubCommands() && len(args) > 1 {
			return shell.NeedCommand(c, args)
		}
		return shell.DescribeFlagError(c, err)
	})
	c.AddCommand(repairCommands(a)...)
	c.AddCommand(runsCheckCommand(a))
	c.RunE = func(c *cobra.Command, args []string) error {
		f.filter.Class = args[0]
		cl, err := dialFlow(a, c, &f)
		if err != nil {
			return err
		}
		defer cl.Close()
		all, err := listRuns(c.Context(), a, cl, &f, f.filter.State)
		if err != nil {
			return err
		}
		return writeRunList(a, all, f.asJSON, "")
	}
	return c
}

// dialFlow connects to the cluster, and checks that the class is a flow. Any other class may have
// an index and a method of the same names, which a repair must not call.
func dialFlow(a *shell.App, c *cobra.Command, f *runsFlags) (*shell.Asker, error) {
	if err := f.checkFilter(c); err != nil {
		return nil, err
	}
	cl, err := f.Asker(c)
	if err != nil {
		return nil, err
	}
	all, err := cl.ListRunClasses(c.Context())
	if err == nil {
		err = f.selectClass(c.Context(), a, cl, all)
	}
	if err == nil && f.isWorkflow && f.filter.Version != 0 {
		err = shell.Usagef(c, "--version: the runs of a workflow have no version; omit the flag")
	}
	if err != nil {
		cl.Close()
		return nil, err
	}
	return cl, nil
}

// listRuns returns the runs in these states that pass the filter. A run that changes its state
// between two pages is listed at most once.
func listRuns(ctx context.Context, a *shell.App, cl *shell.Asker, f *runsFlags,
	states ...string) ([]ops.Run, error) {
	p := a.NewProgress()
	defer p.Clear()
	all, seen, q := []ops.Run{}, map[string]bool{}, f.filter
	if f.isWorkflow {
		q.Step = "" // the index has only one of the open steps
	}
	for _, q.State = range states {
		for more := true; more; more = q.Cursor != "" {
			page, err := awaitRunsPage(ctx, cl.Conn, q, f.Timeout)
			if err != nil {
				return nil, err
			}
			for _, r := range page.Runs {
				if !seen[r.Key] {
					all, seen[r.Key] = append(all, r), true
				}
			}
			q.Cursor = page.Cursor
			p.Show("found %d runs", len(all))
		}
	}
	if q.Step != f.filter.Step {
		return keepRunsAtStep(ctx, cl, all, f.filter.Step)
	}
	return all, nil
}

// awaitRunsPage asks again while a node is indexing old runs, until the timeout.
func awaitRunsPage(ctx context.Context, from actor.Finder, q ops.RunsRequest,
	timeout time.Duration) (*ops.Runs, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		page, err := ops.FindRuns(ctx, from, q)
		if !errors.Is(err, actor.ErrOverloaded) {
			return page, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(250 * time.Millisecond):
		}
	}
}

// writeRunList prints the runs, and on stderr their count and the remark.
func writeRunList(a *shell.App, all []ops.Run, asJSON bool, remark string) error {
	if asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"count": len(all), "runs": all})
	}
	err := writeRuns(a.Out, all)
	fmt.Fprintln(a.Err, countRuns(all)+remark)
	return err
}

// heldCopyMark marks a copy from rewind --as in a table.
const heldCopyMark = " (held copy)"

func writeRuns(w io.Writer, all []ops.Run) error {
	if len(all) == 0 {
		return nil
	}
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "RUN\tSTATE\tSTEP\tVERSION\tSTARTED\tERROR")
	for _, r := range all {
		state := cli.OnLine(r.State)
		if r.Copy {
			state += heldCopyMark
		} else if r.Held {
			state += " (held)"
		}
		version := "-"
		if r.Version != 0 {
			version = fmt.Sprint(r.Version)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", cli.OnLine(r.Object), state,
			cli.OnLine(cmp.Or(r.Step, "-")), version, r.Started.Format(time.RFC3339),
			cli.OnLine(cmp.Or(r.Error, "-")))
	}
	_ = t.Flush() // a Builder does not fail
	_, err := io.WriteString(w, b.String())
	return err
}

// countRuns returns a text such as "3 runs (2 done, 1 stuck)". all is sorted by state.
func countRuns(all []ops.Run) string {
	if len(all) == 0 {
		return "no run matches"
	}
	var parts []string
	n := 0
	for i, r := range all {
		n++
		if i == len(all)-1 || all[i+1].State != r.State {
			parts, n = append(parts, fmt.Sprint(n, " ", cli.OnLine(r.State))), 0
		}
	}
	return fmt.Sprintf("%s (%s)", shell.Plural(len(all), "run"), strings.Join(parts, ", "))
}

// writeRun writes the rows of inspect about a run.
func writeRun(row func(name, format string, args ...any), r *ops.InspectedRun) {
	text := r.State
	if r.Step != "" {
		text += " at " + r.Step
	}
	if r.Canceled {
		text += ", after a Cancel"
	}
	if r.Restarts > 0 {
		text += ", after " + shell.Plural(r.Restarts, "restart")
	}
	if r.Version != 0 {
		text += fmt.Sprint(", version ", r.Version)
	}
	row("run", "%s, started %s", text, r.Started.Format(time.RFC3339))
	if r.Error != "" {
		row("", "  %s", r.Error)
	}
	writeStack := func(stack string) {
		for frame := range strings.Lines(stack) {
			row("", "    %s", strings.TrimSpace(frame))
		}
	}
	writeStack(r.Stack)
	if r.Omitted > 0 {
		row("", "(without %s; storage has all)", shell.Plural(r.Omitted, "older step"))
	}
	for _, s := range r.Steps {
		label := s.Kind
		if s.Undo && s.Occurrence > 0 {
			label = "rollback"
		} else if s.Undo {
			label = "undo " + label
		}
		row(label, "%s  %s", s.Describe(), formatStep(s))
		if s.Error != "" {
			row("", "  %s", s.Error)
		}
		writeStack(s.Stack)
	}
}

func formatStep(s ops.InspectedStep) string {
	text := s.State
	if !s.Ended.IsZero() {
		text += fmt.Sprint(" after ", max(0, s.Ended.Sub(s.Began)))
	} else if !s.Due.IsZero() {
		text += " until " + s.Due.Format(time.RFC3339)
	}
	if s.Tries > 0 {
		text += ", " + shell.Plural(s.Tries, "attempt")
	}
	if s.To != "" {
		text += ", to " + s.To
	}
	if s.Awaits != "" {
		text += ", for an event of type " + s.Awaits
	}
	if s.Within != "" {
		text += ", within " + s.Within
	}
	if s.HasRollback {
		text += ", has a rollback"
	}
	if s.Repaired != "" {
		text += ", after an operator's " + s.Repaired
	}
	return text
}
