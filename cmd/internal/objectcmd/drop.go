package objectcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// NewDrop returns the command drop.
func NewDrop(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var message, to string
	var asJSON, alarm, failed, yes bool
	c := &cobra.Command{
		Use:   "drop CLASS/KEY --message ID | CLASS/KEY --alarm | CLASS --failed-alarms",
		Short: "Discard a pending message or a failed alarm",
		Long: `Discard a pending message from an object's outbox, or a failed alarm.

CLASS/KEY is the sender; "inspect" and "doctor" show message IDs. Delivery
continues with the next message to the same receiver. If the sender asked for a
reply, it gets the error "dropped".

This cannot be undone. Writes of earlier delivery attempts are not rolled back,
and an attempt in flight may still succeed.

Exit code 3 means that the outcome is unknown. With --message it is safe to
retry, because IDs are never reused. --to discards all pending messages to a
receiver, so a retry also discards those sent in the meantime.

--alarm discards the object's failed alarm, and --failed-alarms those of a whole
class, after confirmation. Alarms that are set or being retried stay.`,
		Example: fmt.Sprintf("  %[1]s drop Order/17 --message 0-12-3\n"+
			"  %[1]s drop Order/17 --to Seler/ann\n"+
			"  %[1]s drop Order/17 --alarm", a.Name),
		Args: shell.Exactly(1),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().StringVar(&message, "message", "", "the `ID` of the message, as inspect shows it")
	c.Flags().StringVar(&to, "to", "",
		"discard all pending messages to this `receiver` (CLASS/KEY)")
	c.Flags().BoolVar(&alarm, "alarm", false, "discard the object's failed alarm")
	c.Flags().BoolVar(&failed, "failed-alarms", false, "discard all failed alarms of a class")
	c.Flags().BoolVar(&yes, "yes", false, "with --failed-alarms, do not ask for confirmation")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch {
		case alarm && failed, (alarm || failed) && message+to != "":
			return shell.Usagef(c, "want only one of --message, --to, --alarm and --failed-alarms")
		case failed:
			return dropFailedAlarms(a, c, &f, args[0], yes, asJSON)
		}
		object, err := shell.ObjectArgument(c, args)
		if err != nil {
			return err
		}
		switch {
		case alarm:
		case message != "" && to != "":
			return shell.Usagef(c, "want --message or --to, not both")
		case to != "":
			if _, err := actor.ParseID(to); err != nil {
				return shell.Usagef(c, "--to: %v", err)
			}
		case message == "":
			return shell.Usagef(c,
				"missing --message, --to or --alarm: inspect shows what waits")
		default:
			if err := ops.CheckMessageID(message); err != nil {
				return shell.Usagef(c, "--message: %v", err)
			}
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		if alarm {
			return dropFailedAlarm(c.Context(), a, cl, object, asJSON)
		}
		if to != "" {
			return dropAll(c.Context(), a, cl, object, to, asJSON)
		}
		d, err := cl.Drop(c.Context(), object, message)
		if err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, d)
		}
		text := fmt.Sprintf("message %s to %s %s dropped", d.Message, d.To, d.Method)
		if d.ReplyTo != "" {
			text += fmt.Sprintf("; %s gets the error \"dropped\"", d.ReplyTo)
		}
		_, err = fmt.Fprintln(a.Out, cli.OnLine(text))
		return err
	}
	return c
}

func dropAll(ctx context.Context, a *shell.App, cl *shell.Asker, object, to string,
	asJSON bool) error {
	d, err := cl.DropAll(ctx, object, to)
	if err != nil {
		return err
	}
	if asJSON {
		return shell.WriteJSON(a.Out, d)
	}
	text := fmt.Sprintf("%s to %s dropped", shell.Plural(d.Dropped, "message"), d.To)
	if d.Left > 0 {
		text += fmt.Sprintf("; the object is still sending, and has %d more", d.Left)
	}
	_, err = fmt.Fprintln(a.Out, cli.OnLine(text))
	return err
}
