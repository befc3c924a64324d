package storecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

var errNoSuchLetter = errors.New("no dead letter has that ID; list them to see the IDs")

func newDeadLettersCommand(a *shell.App) *cobra.Command {
	return newCommandGroup("dead-letters", "Show and resend the messages of a dead-letter queue",
		newDeadListCommand(a), newDeadResendCommand(a))
}

const deadLettersName = `NAME is a dead-letter queue, or a queue whose consumer names one.`

func newDeadListCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "list NAME [ID]", Short: "Show dead letters",
		Long: "Show the messages that wait in a dead-letter queue.\n\n" + deadLettersName,
		Args: shell.Between(1, 2), Example: "  " + a.Name + " queues dead-letters list jobs"}
	t := addQueueTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := selectID(c, args)
		if err != nil {
			return err
		}
		return t.useDeadLetters("read", args[0], func(ctx context.Context, q actor.Ref) error {
			return t.printMessages(ctx, q, id, listing{visit: queue.VisitWaiting,
				unknownID: errNoSuchLetter, noun: "dead letter",
				place: "in the queue " + cli.Shown(q.ID().Key)})
		})
	}
	return c
}

func newDeadResendCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "resend NAME [ID]", Aliases: []string{"retry"},
		Short: "Move dead letters back into their queue",
		Long: `Move dead letters to the end of the queue that they came from. They keep their
IDs, and get all retries again.

` + deadLettersName,
		Args: shell.Between(1, 2), Example: "  " + a.Name + " queues dead-letters resend jobs"}
	t := addQueueTarget(a, c)
	to := c.Flags().String("to", "",
		"destination `queue`; required if several queues share this dead-letter queue")
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := selectID(c, args)
		if err != nil {
			return err
		}
		return t.useDeadLetters("change", args[0], func(ctx context.Context, q actor.Ref) error {
			target, err := chooseSource(t.queues, q.ID().Key, *to)
			if err != nil {
				return err
			}
			n, err := queue.Resend(ctx, q, t.objects.Object(binding.ClassQueue, target), id)
			if err != nil {
				return err
			} else if n == 0 && id != "" {
				return errNoSuchLetter
			}
			return t.reportChange(q, fmt.Sprintf("Resent %s to %s from", shell.Plural(n, "message"),
				cli.Shown(target)), map[string]any{"resent": n, "to": target})
		})
	}
	return c
}

// useDeadLetters is useQueue for the dead-letter queue that a name stands for.
func (t *queueTarget) useDeadLetters(verb, name string,
	use func(context.Context, actor.Ref) error) error {
	return t.useQueue(verb, name, func(ctx context.Context, q actor.Ref) error {
		switch named := t.queues[name]; {
		case len(listSources(t.queues, name)) > 0:
		case named.DeadLetters != "":
			q = t.objects.Object(binding.ClassQueue, named.DeadLetters)
		case named.Consumer != "":
			return fmt.Errorf("its consumer has no dead_letter_queue, so it has no dead letters; "+
				"see its failed messages with `queues set-aside list %s`", cli.Shown(name))
		}
		return use(ctx, q)
	})
}

// listSources returns the queues whose dead letters go to a queue.
func listSources(all map[string]*listedQueue, dead string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)),
		func(name string) bool { return all[name].DeadLetters != dead })
}

// chooseSource returns the queue to resend to. A message does not say where it came from, and the
// wrong consumer might act on it, so a guess is not good enough.
func chooseSource(all map[string]*listedQueue, dead, to string) (string, error) {
	sources := listSources(all, dead)
	switch {
	case to != "" && all[to] == nil:
		return "", fmt.Errorf("there is no queue %s; see `queues list`", cli.Shown(to))
	case to == dead:
		return "", errors.New("the messages are in that queue already; name another with --to")
	case to != "":
		return to, nil
	case len(sources) == 0:
		return "", errors.New("no consumer sends dead letters to it; name a queue with --to")
	case len(sources) > 1:
		return "", fmt.Errorf("it has the dead letters of %s; name one with --to, and resend "+
			"by ID if they are mixed", strings.Join(sources, " and "))
	}
	return sources[0], nil
}
