package storecmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

func newQueuesCommand(a *shell.App) *cobra.Command {
	return newCommandGroup("queues", "List, pause and purge queues, and resend dead letters",
		newQueuesListCommand(a),
		newPauseCommand(a), newResumeCommand(a), newPurgeCommand(a), newSetAsideCommand(a),
		newDeadLettersCommand(a))
}

func newPauseCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "pause-delivery NAME", Short: "Stop delivering a queue's messages",
		Long: `Stop delivering a queue's messages until resume-delivery. Batches that are
running continue, and Workers can still send messages.`,
		Args: shell.Exactly(1), Example: "  " + a.Name + " queues pause-delivery jobs"}
	c.RunE = addQueueTarget(a, c).switchDelivery(true, "pause", "Paused")
	return c
}

func newResumeCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "resume-delivery NAME", Short: "Deliver a paused queue's messages",
		Args: shell.Exactly(1), Example: "  " + a.Name + " queues resume-delivery jobs"}
	c.RunE = addQueueTarget(a, c).switchDelivery(false, "resume", "Resumed")
	return c
}

func (t *queueTarget) switchDelivery(paused bool, verb,
	done string) func(*cobra.Command, []string) error {
	return func(_ *cobra.Command, args []string) error {
		return t.useQueue(verb, args[0], func(ctx context.Context, q actor.Ref) error {
			if err := stores.Change(ctx, q, "SetPaused", paused, nil); err != nil {
				return err
			}
			return t.reportChange(q, done+" delivery for", map[string]any{"paused": paused})
		})
	}
}

func newPurgeCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "purge NAME", Short: "Delete all messages of a queue",
		Long: `Delete all messages of a queue, including those that are delayed, running or set
aside. A paused queue stays paused.

The command asks for the queue's name unless you pass --force, which is required
without a terminal.`,
		Args: shell.Exactly(1), Example: "  " + a.Name + " queues purge jobs --force"}
	t := addQueueTarget(a, c)
	force := addForceFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return t.useQueue("purge", args[0], func(ctx context.Context, q actor.Ref) error {
			if err := t.confirm(*force, "all messages of", args[0]); err != nil {
				return err
			}
			var n int
			if err := stores.Change(ctx, q, "Purge", struct{}{}, &n); err != nil {
				return err
			}
			return t.reportChange(q, "Purged "+shell.Plural(n, "message")+" from",
				map[string]any{"purged": n})
		})
	}
	return c
}

// queueTarget has the flags of a command for one queue. Queues belong to the cluster, so these
// commands need no Wrangler file.
type queueTarget struct {
	*target
	a       *shell.App
	command *cobra.Command

	// Set by useQueue.
	objects actor.Objects
	queues  map[string]*listedQueue
}

func addQueueTarget(a *shell.App, c *cobra.Command) *queueTarget {
	return &queueTarget{target: addTarget(c), a: a, command: c}
}

// useQueue connects to a queue that exists, and runs use. Its errors begin with "cannot VERB".
func (t *queueTarget) useQueue(verb, name string,
	use func(context.Context, actor.Ref) error) error {
	ctx, cl, done, err := t.Dial()
	if err != nil {
		return err
	}
	defer done()
	t.objects = cl
	t.queues, err = findQueues(ctx, cl, t.newAsker(cl).Client)
	if err == nil && t.queues[name] == nil {
		err = fmt.Errorf("there is no such queue; run `%s queues list` to see the names", t.a.Name)
	} else if err == nil {
		err = use(ctx, cl.Object(binding.ClassQueue, name))
	}
	if _, isUsage := errors.AsType[*shell.UsageError](err); err == nil || isUsage {
		return err
	}
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" {
		err = errors.New(e.Message)
	}
	return fmt.Errorf("cannot %s the queue %s: %w", verb, cli.Shown(name), err)
}

// addForceFlag adds Wrangler's --force, and --yes, which is its name in our other commands.
func addForceFlag(c *cobra.Command) *bool {
	force := c.Flags().Bool("force", false, "do not ask for confirmation")
	c.Flags().BoolVarP(force, "yes", "y", false, "the same as --force")
	return force
}

// confirm asks for the queue's name before a deletion, as Wrangler does.
func (t *queueTarget) confirm(force bool, what, name string) error {
	if force {
		return nil
	}
	in, ok := t.command.InOrStdin().(*os.File)
	if !ok || !shell.IsTerminal(in) {
		return shell.Usagef(t.command,
			"this cannot be undone, and there is no terminal to confirm it: pass --force")
	}
	fmt.Fprintf(t.command.ErrOrStderr(), "To delete %s the queue %s forever, type its name: ", what,
		cli.Shown(name))
	if answer := shell.ReadAnswer(t.command); answer == "" || answer != strings.TrimSpace(name) {
		return errors.New("that is not its name, so nothing was deleted")
	}
	return nil
}

// reportChange prints a sentence that ends with the queue, or with --json the fields.
func (t *queueTarget) reportChange(q actor.Ref, sentence string, fields map[string]any) error {
	if t.JSON {
		fields["queue"] = q.ID().Key
		return shell.WriteJSON(t.a.Out, fields)
	}
	_, err := fmt.Fprintf(t.a.Out, "%s the queue %s.\n", sentence, cli.Shown(q.ID().Key))
	return err
}
