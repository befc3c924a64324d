package objectcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

const (
	repairsAtOnce = 16
	repairsShown  = 10 // runs in a confirmation
	// repairsUnanswered is how many runs may time out before the command gives up. Without a bound,
	// a cluster that is down would cost --timeout for each run.
	repairsUnanswered = 3 * repairsAtOnce
)

const compensationAdvice = "compensation has begun, and is stuck; fix the cause and use runs " +
	"retry, or finish the step with runs resolve"

var activeStates = []string{"paused", "running", "stuck", "undoing"}

type repairFlags struct {
	runsFlags
	repair      runs.Repair
	yes, dryRun bool
}

func repairCommands(a *shell.App) []*cobra.Command {
	return []*cobra.Command{
		repairCommand(a, runs.Retry, "Retry the failed step of runs now",
			`Run a failed compensation step again, or end the backoff of a failing step.
In a workflow, an interrupted step without retries also runs again.`),
		repairCommand(a, runs.Resolve, "Give a step its result without running it",
			`Finish the step at which a run is stuck or waiting, without running it. The step
succeeds with --value, or fails with --fail. All runs must be at the same step.
If the run of a workflow has several open steps, choose one with --step.`),
		repairCommand(a, runs.Wake, "Replay runs now, as after deploying a fix",
			`Replay runs now. A stuck run continues if the deployed code fits it.`),
		repairCommand(a, runs.Cancel, "Cancel runs, which starts their compensation",
			`Cancel runs: the next unfinished step fails, and compensation begins. A stuck
run compensates only once it can continue. A run whose compensation has begun
cannot be canceled; if it is stuck, use retry or resolve. The run of a workflow
is terminated with its rollbacks, even if it is paused.`),
		repairCommand(a, runs.Restart, "Restart failed runs, from the beginning or a step",
			restartHelp),
	}
}

const unfinishedHelp = `

Given a class, the command acts on all its unfinished runs that match the flags,
except held copies from "rewind --as". It shows them, and asks for confirmation
unless you pass --yes, which is required without a terminal. It does not wait
for the runs to continue.`

func repairCommand(a *shell.App, action, short, long string) *cobra.Command {
	f := repairFlags{repair: runs.Repair{Action: action}}
	example := "--step ship --from ship"
	if action != runs.Restart {
		long += unfinishedHelp
		example = "--state stuck --step refund"
	}
	c := &cobra.Command{
		Use:   action + " CLASS[/KEY]",
		Short: short,
		Long:  long,
		Example: fmt.Sprintf("  %[1]s runs %[2]s Order/17\n  %[1]s runs %[2]s Order %[3]s --yes",
			a.Name, action, example),
		Args: shell.Exactly(1),
		RunE: func(c *cobra.Command, args []string) error { return repairRuns(a, c, &f, args[0]) },
	}
	f.addTo(c)
	fl := c.Flags()
	fl.BoolVar(&f.dryRun, "dry-run", false, "list the runs without changing them")
	fl.BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	if action == runs.Resolve {
		fl.StringVar(&f.repair.Value, "value", "", "the step's result, as `JSON`")
		fl.StringVar(&f.repair.Fail, "fail", "", "fail the step with an error of this `name`")
	}
	if action == runs.Restart {
		fl.StringVar(&f.repair.From, "from", "",
			"the first `step` to run again, as NAME or NAME#2; by default all run again")
		fl.BoolVar(&f.repair.DropEvents, "drop-events", false,
			"discard received events, so that waits need new ones")
	}
	return c
}

func (f *repairFlags) checkRepair(c *cobra.Command) error {
	hasValue, fails := c.Flags().Changed("value"), c.Flags().Changed("fail")
	switch {
	case f.repair.Action == runs.Restart:
		return f.checkRestart(c)
	case hasValue && fails:
		return shell.Usagef(c, "want --value or --fail, not both")
	case hasValue && !json.Valid([]byte(f.repair.Value)):
		return shell.Usagef(c, `--value %.100q: want JSON, such as 17 or '"text"'`, f.repair.Value)
	case fails && f.repair.Fail == "":
		return shell.Usagef(c, "--fail: want the name of an error")
	case slices.Contains([]string{"done", "failed", "terminated"}, f.filter.State):
		return shell.Usagef(c, "--state %s: these runs have ended; want running, undoing, stuck "+
			"or paused", f.filter.State)
	}
	return nil
}

func repairRuns(a *shell.App, c *cobra.Command, f *repairFlags, scope string) error {
	class, key, single := strings.Cut(scope, "/")
	f.filter.Class = class
	if single {
		if _, err := parseInspected(scope); err != nil {
			return shell.Usagef(c, "%v", err)
		}
	}
	if err := f.checkRepair(c); err != nil {
		return err
	}
	cl, err := dialFlow(a, c, &f.runsFlags)
	if err != nil {
		return err
	}
	defer cl.Close()
	var chosen []ops.Run
	switch {
	case single:
		chosen, err = chooseRun(c.Context(), cl, f, f.filter.Class+"/"+key)
	case f.repair.Action == runs.Restart:
		chosen, err = listRestartable(c.Context(), a, cl, &f.runsFlags)
	case f.filter.State != "":
		chosen, err = listRuns(c.Context(), a, cl, &f.runsFlags, f.filter.State)
	default:
		chosen, err = listRuns(c.Context(), a, cl, &f.runsFlags, activeStates...)
	}
	if err != nil {
		return err
	}
	if !single {
		chosen = leaveOutCopies(a, chosen)
	}
	for _, r := range chosen {
		if f.repair.Action == runs.Resolve && r.Step != chosen[0].Step {
			return fmt.Errorf("cannot resolve the runs: they are at different steps, such as %q "+
				"and %q; choose one with --step", chosen[0].Step, r.Step)
		}
	}
	if f.repair.Action == runs.Restart && f.isWorkflow && len(chosen) > 0 {
		fmt.Fprintln(a.Err, sameKeysWarning)
	}
	if f.dryRun {
		return writeRunList(a, chosen, f.asJSON, "; dry run: nothing was changed")
	}
	if !f.yes && len(chosen) > 0 {
		question := formatRepairQuestion(f, chosen)
		if err := shell.Confirm(c, question, "nothing was changed"); err != nil {
			return err
		}
	}
	report := sendRepairs(c.Context(), a, cl, f, chosen)
	if single && report.compensating > 0 {
		return fmt.Errorf("cannot cancel %s: %s", cli.OnLine(scope), compensationAdvice)
	} else if single && report.Skipped > 0 {
		return fmt.Errorf("cannot %s %s: the run has moved on, or needs no %[1]s; inspect shows "+
			"its state", f.repair.Action, cli.OnLine(scope))
	}
	return writeRepairReport(a, f, report)
}

// leaveOutCopies removes the held copies, and names them on stderr. A repair is meant for the
// source. A copy would store it, and repeat the step under another key once it is resumed.
func leaveOutCopies(a *shell.App, all []ops.Run) []ops.Run {
	const maxNamed = 10
	copies := 0
	all = slices.DeleteFunc(all, func(r ops.Run) bool {
		if !r.Copy {
			return false
		}
		if copies++; copies <= maxNamed {
			fmt.Fprintf(a.Err,
				"note: left out %s, a copy from rewind --as; to repair it, name it\n",
				cli.OnLine(r.Object))
		}
		return true
	})
	if copies > maxNamed {
		fmt.Fprintf(a.Err, "note: left out %d copies in all; runs marks them\n", copies)
	}
	return all
}

// chooseRun returns one run, if the action fits its state and it passes the filter.
func chooseRun(ctx context.Context, cl *shell.Asker, f *repairFlags, object string) ([]ops.Run,
	error) {
	i, err := cl.InspectWith(ctx, ops.InspectRequest{Object: object})
	var why string
	switch {
	case err != nil:
		return nil, err
	case i.Run == nil:
		why = "no such run has started"
	case f.repair.Action == runs.Restart:
		why = f.explainNoRestart(i.Run.Run)
	case i.Run.State == "done":
		why = `the run has ended as "done"`
	case !slices.Contains(activeStates, i.Run.State):
		why = fmt.Sprintf("the run has ended as %q; runs restart runs it again", i.Run.State)
	case f.isWorkflow:
		if why = f.chooseStep(i.Run); why == "" && !f.filter.Matches(i.Run.Run) {
			why = "the run does not match the flags: it is " + i.Run.State
		}
	case !f.filter.Matches(i.Run.Run):
		why = fmt.Sprintf("the run does not match the flags: it is %s at %q, with version %d",
			i.Run.State, i.Run.Step, i.Run.Version)
	}
	if why == "" {
		return []ops.Run{i.Run.Run}, nil
	}
	return nil, fmt.Errorf("cannot %s %s: %s", f.repair.Action, cli.OnLine(object), why)
}

func formatRepairQuestion(f *repairFlags, chosen []ops.Run) string {
	r := f.repair
	var b strings.Builder
	_ = writeRuns(&b, chosen[:min(len(chosen), repairsShown)]) // a Builder does not fail
	if len(chosen) > repairsShown {
		fmt.Fprintf(&b, "and %d more\n", len(chosen)-repairsShown)
	}
	switch {
	case r.Fail != "":
		fmt.Fprintf(&b, "The step will not run, and fails with %q.\n", r.Fail)
	case r.Action == runs.Resolve:
		b.WriteString("The step will not run, and counts as done.\n")
	case r.Action == runs.Restart:
		b.WriteString(f.describeRestart())
	case r.Action == runs.Retry && f.isWorkflow &&
		slices.ContainsFunc(chosen, func(run ops.Run) bool { return run.State == "stuck" }):
		b.WriteString("An interrupted step without retries runs again, although it may have had " +
			"its effect.\nCheck that first, and use runs resolve if it has.\n")
	}
	fmt.Fprintf(&b, "%s%s %s?", strings.ToUpper(r.Action[:1]), r.Action[1:], countRuns(chosen))
	return b.String()
}

// buildRepair returns the request for one run. Retry and resolve apply only to the step that the
// operator has confirmed: if the run has moved on, resolve would skip a step that nobody has seen.
// Wake and cancel apply to the whole run, so it only has to still match the filter. Restart
// applies only to the end that the operator has seen.
func (f *repairFlags) buildRepair(seen ops.Run) runs.Repair {
	r := f.repair
	if r.Action == runs.Restart {
		r.IfState, r.IfRestarts = seen.State, seen.Restarts
		return r
	}

	r.IfState, r.IfStep = f.filter.State, f.filter.Step
	if r.Action == runs.Retry || r.Action == runs.Resolve {
		r.IfState, r.IfStep = seen.State, seen.Step
	}
	if f.isWorkflow && f.filter.Step != "" {
		r.IfStep, r.Step = "", f.filter.Step
	}
	return r
}

// repairReport is the outcome of a repair command.
type repairReport struct {
	Matched  int               `json:"matched"`
	Accepted int               `json:"accepted"`
	Skipped  int               `json:"skipped"`
	Untried  int               `json:"untried"`
	Failed   map[string]string `json:"failed"` // errors by object

	worst        error // of unknown outcome, if there is such an error
	compensating int   // skipped runs that have refused a cancel
}

func (r *repairReport) add(object string, accepted bool, err error) {
	switch {
	case errors.Is(err, flow.ErrCompensating):
		r.Skipped++
		r.compensating++
	case err != nil:
		r.Failed[object] = err.Error()
		if r.worst == nil || shell.ExitCode(err) == shell.ExitUnknown {
			r.worst = err
		}
	case accepted:
		r.Accepted++
	default:
		r.Skipped++
	}
}

// sendRepairs continues after an error, so that one bad run does not block the others.
func sendRepairs(ctx context.Context, a *shell.App, cl *shell.Asker, f *repairFlags,
	chosen []ops.Run) *repairReport {
	report := &repairReport{Matched: len(chosen), Failed: map[string]string{}}
	p := a.NewProgress()
	defer p.Clear()
	type result struct {
		object             string
		accepted, timedOut bool
		err                error
	}
	results, once := make(chan result), actor.Idempotent(rand.Text())
	send := func(r ops.Run) {
		ctx, cancel := context.WithTimeout(ctx, f.Timeout)
		defer cancel()
		out := result{object: r.Object}
		out.err = cl.Conn.Object(f.filter.Class, r.Key).Call(ctx, runs.RepairMethod,
			f.buildRepair(r), &out.accepted, once)
		// A node may refuse a call somewhat before its deadline.
		deadline, _ := ctx.Deadline()
		out.timedOut = out.err != nil && time.Until(deadline) < f.Timeout/2
		results <- out
	}
	for pending, unanswered := 0, 0; ; pending-- {
		for ; pending < repairsAtOnce && len(chosen) > 0 && ctx.Err() == nil &&
			unanswered < repairsUnanswered; pending++ {
			go send(chosen[0])
			chosen = chosen[1:]
		}
		if pending == 0 {
			report.Untried += len(chosen)
			report.worst = cmp.Or(report.worst, ctx.Err())
			return report
		}
		r := <-results
		report.add(r.object, r.accepted, trimLease(r.err))
		if r.timedOut {
			unanswered++
		}
		p.Show("%d of %d runs", report.Accepted, report.Matched)
	}
}

func writeRepairReport(a *shell.App, f *repairFlags, r *repairReport) (err error) {
	text := fmt.Sprintf("%s: accepted by %d of %s", f.repair.Action, r.Accepted,
		shell.Plural(r.Matched, "run"))
	if n := r.Skipped - r.compensating; n > 0 {
		text += fmt.Sprintf("; %d had moved on or needed none", n)
	}
	if r.Untried > 0 {
		text += fmt.Sprintf("; stopped before the last %d", r.Untried)
	}
	if r.compensating > 0 {
		text += fmt.Sprintf("\ncannot cancel %s: %s", shell.Plural(r.compensating, "run"),
			compensationAdvice)
	}
	for _, object := range slices.Sorted(maps.Keys(r.Failed)) {
		text += "\n" + cli.OnLine(object) + ": " + cli.OnLine(r.Failed[object])
	}
	switch {
	case f.asJSON:
		err = shell.WriteJSON(a.Out, r)
	case r.Matched == 0:
		_, err = fmt.Fprintln(a.Out, countRuns(nil))
	case r.Matched > 1 || r.worst == nil:
		_, err = fmt.Fprintln(a.Out, text)
	}
	switch {
	case r.worst == nil:
		return err
	case shell.ExitCode(r.worst) == shell.ExitUnknown:
		return fmt.Errorf("%w; list the runs before you repeat the command", r.worst)
	}
	return r.worst
}
