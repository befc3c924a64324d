package storecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

var errNoSuchMessage = errors.New("no message with that ID is set aside; list them to see the IDs")

func newSetAsideCommand(a *shell.App) *cobra.Command {
	return newCommandGroup("set-aside",
		"Manage messages that a consumer could not process",
		newAsideListCommand(a), newAsideRetryCommand(a), newAsideDiscardCommand(a))
}

// selectID returns the ID in the arguments NAME [ID], or "" for all messages. An empty argument, as
// from an unset variable, must not select them all.
func selectID(c *cobra.Command, args []string) (string, error) {
	id := strings.Join(args[1:], "")
	if len(args) > 1 && id == "" {
		return "", shell.Usagef(c, "the ID is empty; leave it out to select all messages")
	}
	return id, nil
}

// listedMessage is a row of `queues set-aside list` or `queues dead-letters list`.
type listedMessage struct {
	ID       string    `json:"id"`
	Sent     time.Time `json:"sent"`
	Attempts int       `json:"attempts"`
	Cause    string    `json:"cause,omitempty"`
	Type     string    `json:"content_type"`
	Text     string    `json:"text,omitempty"`
	Data     []byte    `json:"base64,omitempty"`
}

func describeMessage(m queue.AsideMessage) listedMessage {
	return listedMessage{m.ID, time.UnixMilli(m.Sent).UTC(), m.Attempts, m.Cause, m.Type,
		m.Text, m.Data}
}

func (m listedMessage) formatLine() string {
	body := fmt.Sprintf("%.200q", m.Text+string(m.Data))
	if len(m.Text) <= 200 && len(m.Data) == 0 {
		body = cli.Shown(m.Text)
	}
	attempts := "" // a dead letter has left its count behind
	if m.Attempts > 0 {
		attempts = shell.Plural(m.Attempts, "attempt") + "  "
	}
	cause := ""
	if m.Cause != "" {
		cause = "  (" + cli.Shown(m.Cause) + ")"
	}
	return fmt.Sprintf("%s  sent %s  %s%s  %s%s\n", cli.Shown(m.ID), m.Sent.Format(time.RFC3339),
		attempts, cli.Shown(m.Type), body, cause)
}

func newAsideListCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "list NAME [ID]", Short: "Show the messages that are set aside",
		Args: shell.Between(1, 2), Example: "  " + a.Name + " queues set-aside list jobs"}
	t := addQueueTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := selectID(c, args)
		if err != nil {
			return err
		}
		return t.useQueue("read", args[0], func(ctx context.Context, q actor.Ref) error {
			return t.printMessages(ctx, q, id, listing{visit: queue.VisitAside,
				unknownID: errNoSuchMessage, noun: "message", place: "set aside"})
		})
	}
	return c
}

// A listing describes one kind of message for printMessages.
type listing struct {
	visit       func(context.Context, actor.Ref, string, func(queue.AsideMessage) error) error
	unknownID   error
	noun, place string // for the last line
}

// printMessages prints each page as it comes, because a queue may hold more than fits in memory.
func (t *queueTarget) printMessages(ctx context.Context, q actor.Ref, id string, l listing) error {
	list, count := newJSONList(t.a.Out, "[]"), 0
	err := l.visit(ctx, q, id, func(m queue.AsideMessage) error {
		count++
		if t.JSON {
			return list.addIndented(describeMessage(m))
		}
		_, err := fmt.Fprint(t.a.Out, describeMessage(m).formatLine())
		return err
	})

	switch {
	case err != nil:
		return err
	case count == 0 && id != "":
		return l.unknownID
	case t.JSON:
		return list.finish(nil)
	}
	_, err = fmt.Fprintf(t.a.Out, "%s %s. Add --json for whole bodies.\n",
		shell.Plural(count, l.noun), l.place)
	return err
}

func newAsideRetryCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "retry NAME [ID]", Short: "Deliver set-aside messages again",
		Args: shell.Between(1, 2), Example: "  " + a.Name + " queues set-aside retry jobs"}
	t := addQueueTarget(a, c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := selectID(c, args)
		if err != nil {
			return err
		}
		return t.useQueue("change", args[0], func(ctx context.Context, q actor.Ref) error {
			n, err := takeAside(ctx, q, "RetryAside", id)
			if err != nil {
				return err
			}
			return t.reportChange(q, "Put "+shell.Plural(n, "message")+" back into",
				map[string]any{"retried": n})
		})
	}
	return c
}

func newAsideDiscardCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "discard NAME [ID]", Short: "Delete set-aside messages",
		Args: shell.Between(1, 2), Example: "  " + a.Name + " queues set-aside discard jobs"}
	t := addQueueTarget(a, c)
	force := addForceFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := selectID(c, args)
		if err != nil {
			return err
		}
		return t.useQueue("change", args[0], func(ctx context.Context, q actor.Ref) error {
			if err := t.confirm(*force, "these messages of", args[0]); err != nil {
				return err
			}
			n, err := takeAside(ctx, q, "DiscardAside", id)
			if err != nil {
				return err
			}
			return t.reportChange(q, "Discarded "+shell.Plural(n, "message")+" from",
				map[string]any{"discarded": n})
		})
	}
	return c
}

// takeAside is queue.TakeAside, but fails if no message has the ID.
func takeAside(ctx context.Context, q actor.Ref, method, id string) (int, error) {
	count, err := queue.TakeAside(ctx, q, method, id)
	if err == nil && count == 0 && id != "" {
		return 0, errNoSuchMessage
	}
	return count, err
}
