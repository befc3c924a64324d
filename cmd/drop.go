package cmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/node/ops"
)

func (a *app) dropCommand() *cobra.Command {
	var f clientFlags
	var message, to string
	var asJSON bool
	c := &cobra.Command{
		Use:   "drop CLASS/KEY --message ID",
		Short: "Give up a message that an object has sent, and that still waits",
		Long: `Give up a message that an object has sent, and that still waits. CLASS/KEY is the
sender; inspect and doctor show the IDs. The sender's next message to that receiver then leaves. If
the sender has asked for a reply, it gets the error "dropped".

This cannot be undone. It takes back nothing that earlier tries have written, and a try that is
under way may still succeed.

The command is safe to repeat: no other message ever gets the ID. If it cannot tell whether it has
dropped the message, the exit code is 3.

With --to in place of --message, it gives up all messages that wait for that receiver. A repetition
also drops those that were sent since.`,
		Example: fmt.Sprintf("  %s drop Order/17 --message 0-12-3\n"+
			"  %s drop Order/17 --to Seler/ann", a.name, a.name),
		Args: exactly(1),
	}
	f.add(c)
	c.Flags().StringVar(&message, "message", "", "the `ID` of the message, as inspect shows it")
	c.Flags().StringVar(&to, "to", "", "drop all messages to this `receiver`, a CLASS/KEY")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		object, err := objectArgument(c, args)
		if err != nil {
			return err
		}
		switch {
		case message != "" && to != "":
			return usagef(c, "want --message or --to, not both")
		case to != "":
			if _, err := actor.ParseID(to); err != nil {
				return usagef(c, "--to: %v", err)
			}
		case message == "":
			return usagef(c, "missing --message or --to: inspect shows the messages that wait")
		default:
			if err := ops.CheckMessageID(message); err != nil {
				return usagef(c, "--message: %v", err)
			}
		}
		cl, err := f.asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		if to != "" {
			return a.dropAll(c.Context(), cl, object, to, asJSON)
		}
		d, err := cl.Drop(c.Context(), object, message)
		if err != nil {
			return err
		}
		if asJSON {
			return writeJSON(a.out, d)
		}
		text := fmt.Sprintf("message %s to %s %s dropped", d.Message, d.To, d.Method)
		if d.ReplyTo != "" {
			text += fmt.Sprintf("; %s gets the error \"dropped\"", d.ReplyTo)
		}
		_, err = fmt.Fprintln(a.out, cli.OnLine(text))
		return err
	}
	return c
}

func (a *app) dropAll(ctx context.Context, cl *asker, object, to string, asJSON bool) error {
	d, err := cl.DropAll(ctx, object, to)
	if err != nil {
		return err
	}
	if asJSON {
		return writeJSON(a.out, d)
	}
	text := fmt.Sprintf("%s to %s dropped", plural(d.Dropped, "message"), d.To)
	if d.Left > 0 {
		text += fmt.Sprintf("; the object goes on sending, and has %d more", d.Left)
	}
	_, err = fmt.Fprintln(a.out, cli.OnLine(text))
	return err
}
