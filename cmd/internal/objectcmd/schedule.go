package objectcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// NewSchedule returns the command schedule.
func NewSchedule(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "schedule",
		Short:   "Run an object's schedule now",
		Example: fmt.Sprintf("  %s schedule run Report/daily close", a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE:    shell.NeedCommand,
	}
	c.AddCommand(scheduleRunCommand(a))
	return c
}

func scheduleRunCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "run CLASS/KEY NAME",
		Short: "Run a schedule now, with its stored argument",
		Long: `Run a schedule now, with its stored argument. "inspect" lists the names.

A cron schedule runs once more and keeps its times. An interval counts from this
run. A one-time schedule runs now instead of later. For these, actor.Due is the
current time. A failing schedule is retried now, for the time that failed.

The command does not wait for the method: "tail" shows how it ends. Exit code 3
means that the outcome is unknown, so a retry may run the schedule twice.`,
		Example: fmt.Sprintf("  %s schedule run Report/daily close", a.Name),
		Args:    shell.Exactly(2),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		object, err := shell.ObjectArgument(c, args)
		if err != nil {
			return err
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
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
