package objectcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

const restartHelp = `Run failed runs again, from their beginning or --from a step.
Earlier steps keep their results, so the command refuses if one of them has been
rolled back or compensated. The runs keep the events that they have received.

Given a class, the command acts on all its failed runs that match the flags,
except canceled ones and held copies from "rewind --as". For canceled and
terminated runs, name one or pass --state terminated. It shows the runs, and
asks for confirmation unless you pass --yes, which is required without a
terminal. It does not wait for the runs to continue.`

// sameKeysWarning is for workflows, whose keys are the code's own.
const sameKeysWarning = "warning: idempotency keys made of a run's ID stay the same unless they " +
	"have event.rollbacks too, so another system may ignore a step that runs again after its " +
	"rollback"

func (f *repairFlags) checkRestart(c *cobra.Command) error {
	switch {
	case c.Flags().Changed("from") && f.repair.From == "": // an unset variable in a script
		return shell.Usagef(c, "--from: want the name of a step; omit the flag to run all steps")
	case !slices.Contains([]string{"", "failed", "terminated"}, f.filter.State):
		return shell.Usagef(c, "--state %s: such runs cannot be restarted; want failed or "+
			"terminated", f.filter.State)
	}
	return nil
}

// restartState returns the --state that selects a run for a restart. A flow's run that was canceled
// ends as failed. It counts as terminated, or a restart after an outage would bring back the orders
// that customers have canceled.
func restartState(r ops.Run) string {
	if r.State == "failed" && r.Canceled {
		return "terminated"
	}
	return r.State
}

// listRestartable returns the runs of a class that a restart acts on.
func listRestartable(ctx context.Context, a *shell.App, cl *shell.Asker,
	f *runsFlags) ([]ops.Run, error) {
	wanted := cmp.Or(f.filter.State, "failed")
	listed := wanted
	if !f.isWorkflow {
		listed = "failed"
	}
	all, err := listRuns(ctx, a, cl, f, listed)

	found := len(all)
	all = slices.DeleteFunc(all, func(r ops.Run) bool { return restartState(r) != wanted })
	if wanted == "failed" && len(all) < found {
		fmt.Fprintf(a.Err, "note: left out %s; name one, or pass --state terminated\n",
			shell.Plural(found-len(all), "canceled run"))
	}
	return all, err
}

// explainNoRestart says why a run that was named cannot be restarted, or returns "".
func (f *repairFlags) explainNoRestart(r ops.Run) string {
	r.State = restartState(r)
	switch {
	case r.State == "done":
		return "the run is done; to repeat its work, start a new run"
	case slices.Contains(activeStates, r.State):
		return fmt.Sprintf("the run is %s; only one that has failed or was canceled can be "+
			"restarted", r.State)
	case !f.filter.Matches(r):
		return fmt.Sprintf("the run does not match the flags: it is %s at %q, with version %d",
			r.State, r.Step, r.Version)
	}
	return ""
}

// describeRestart returns the lines of the confirmation that say what a restart does.
func (f *repairFlags) describeRestart() string {
	text := "All steps run again, with their effects.\n"
	if f.repair.From != "" {
		text = fmt.Sprintf("Step %q and all later ones run again, with their effects.\n",
			f.repair.From)
	}
	if f.repair.DropEvents {
		text += "Their events are discarded, and must be sent again.\n"
	} else {
		text += "Their waits take the events that the run has received.\n"
	}
	return text
}
