package objectcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// NewSchedule returns the command schedule.
func NewSchedule(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "schedule",
		Short:   "Run a schedule or an alarm now, or list failed alarms",
		Example: fmt.Sprintf("  %s schedule run Report/daily close", a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE:    shell.NeedCommand,
	}
	c.AddCommand(scheduleRunCommand(a), scheduleFailedCommand(a))
	return c
}

func scheduleRunCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON, alarm, failed bool
	c := &cobra.Command{
		Use:   "run CLASS/KEY [NAME] | CLASS --failed-alarms",
		Short: "Run a schedule or an alarm now",
		Long: `Run a schedule now, with its stored argument. "inspect" lists the names.

A cron schedule runs once more and keeps its times. An interval counts from this
run. A one-time schedule runs now instead of later. For these, actor.Due is the
current time. A failing schedule is retried now, for the time that failed.

With --alarm instead of NAME, the object's alarm runs now instead of later. A
failed alarm runs once more, and is set aside again if that fails. With
--failed-alarms, so does every failed alarm of CLASS.

The command does not wait for the method: "tail" shows how it ends. Exit code 3
means that the outcome is unknown, so a retry may run the schedule twice.`,
		Example: fmt.Sprintf("  %[1]s schedule run Report/daily close\n"+
			"  %[1]s schedule run Visits/home --alarm\n"+
			"  %[1]s schedule run Visits --failed-alarms", a.Name),
		Args: shell.Between(1, 2),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.Flags().BoolVar(&alarm, "alarm", false, "run the object's alarm instead of a schedule")
	c.Flags().BoolVar(&failed, "failed-alarms", false, "run all failed alarms of a class")
	c.RunE = func(c *cobra.Command, args []string) error {
		if failed && (alarm || len(args) == 2) {
			return shell.Usagef(c, "want only a CLASS with --failed-alarms")
		} else if failed {
			return runFailedAlarms(a, c, &f, args[0], asJSON)
		}
		if alarm == (len(args) == 2) {
			return shell.Usagef(c, "want either the NAME of a schedule, or --alarm")
		}
		object, err := shell.ObjectArgument(c, args)
		if err != nil {
			return err
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()

		if alarm {
			return runAlarm(c.Context(), a, cl, object, asJSON)
		}
		if err := cl.RunSchedule(c.Context(), object, args[1]); err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, map[string]string{"object": object, "schedule": args[1]})
		}
		_, err = fmt.Fprintf(a.Out, "the schedule %q of %s is due now\n", args[1],
			cli.OnLine(object))
		return err
	}
	return c
}

func runAlarm(ctx context.Context, a *shell.App, cl *shell.Asker, object string,
	asJSON bool) error {
	if err := cl.RunAlarm(ctx, object); err != nil {
		return err
	}

	if asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"object": object, "alarm": true})
	}
	_, err := fmt.Fprintf(a.Out, "the alarm of %s is due now\n", cli.OnLine(object))
	return err
}
