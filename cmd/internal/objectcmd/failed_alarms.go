package objectcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

const (
	failedListed = 100 // alarms, unless --limit says otherwise
	failedAtOnce = 32  // changes in flight
)

func scheduleFailedCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var q ops.ObjectsRequest
	var asJSON bool
	c := &cobra.Command{
		Use:   "failed [CLASS]",
		Short: "List the alarms that have failed and are set aside",
		Long: `List the failed alarms of one class or of all, with their last errors.

An alarm is set aside if its last retry fails, or if its class has no handler.
It stays until its object sets or deletes its alarm, "schedule run" runs it, or
"drop" discards it.

If there are more results, the last line on stderr shows how to continue.`,
		Example: fmt.Sprintf("  %s schedule failed Visits", a.Name),
		Args:    shell.Between(0, 1),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().IntVar(&q.Limit, "limit", failedListed,
		fmt.Sprintf("how many to list, at most %d", ops.ObjectsMax))
	c.Flags().StringVar(&q.Cursor, "cursor", "",
		"continue from this `cursor`, which an earlier list returned")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if q.AllClasses = len(args) == 0; !q.AllClasses {
			q.Class = args[0]
			if err := hosting.ValidateClass(q.Class); err != nil {
				return shell.Usagef(c, "%v", err)
			}
		}
		if q.Limit < 1 || q.Limit > ops.ObjectsMax {
			return shell.Usagef(c, "--limit %d: want 1 to %d", q.Limit, ops.ObjectsMax)
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		return listFailedAlarms(c.Context(), a, cl, q, asJSON)
	}
	return c
}

func listFailedAlarms(ctx context.Context, a *shell.App, cl *shell.Asker, q ops.ObjectsRequest,
	asJSON bool) error {
	found, err := findFailedAlarms(ctx, cl, q)
	if err != nil {
		return err
	}
	if err := summarizeObjects(ctx, a, cl, found.Objects); err != nil {
		return err
	}

	if asJSON {
		return shell.WriteJSON(a.Out, found)
	}
	if len(found.Objects) == 0 {
		fmt.Fprintln(a.Err, "there are no failed alarms")
	} else if err := writeFailedAlarms(a.Out, found.Objects); err != nil {
		return err
	}
	if found.Copied > 0 {
		sayCopied(a)
	}
	if found.Cursor != "" {
		fmt.Fprintf(a.Err, "there are more: --cursor %s\n", found.Cursor)
	}
	return nil
}

// findFailedAlarms returns a page of failed alarms. It fails for a class that does not exist, or a
// wrong name would pass for a class without failures.
func findFailedAlarms(ctx context.Context, cl *shell.Asker,
	q ops.ObjectsRequest) (*ops.Objects, error) {
	page, err := cl.FailedAlarms(ctx, q)
	if err != nil || q.AllClasses || q.Cursor != "" || len(page.Objects)+len(page.Serving) > 0 {
		return page, err
	}

	stored, err := cl.Objects(ctx, ops.ObjectsRequest{Class: q.Class, Limit: 1})
	if err != nil || len(stored.Objects)+len(stored.Serving) > 0 {
		return page, err
	}
	return nil, fmt.Errorf("cannot find class %s: no node serves it, and none of its objects is "+
		"stored; %s", q.Class, adviseOnClassName(ctx, cl, q.Class))
}

// adviseOnClassName knows that a Worker's class keeps its name in the cluster when it is renamed.
func adviseOnClassName(ctx context.Context, cl *shell.Asker, export string) string {
	var names []string
	if table, err := deploy.ListBrief(ctx, cl.Conn, ""); err == nil {
		for worker := range table.Workers {
			if name := bound.FindClass(table, worker, export); name != "" && name != export {
				names = append(names, name)
			}
		}
	}
	if len(names) == 0 {
		return "run `schedule failed` to list the failed alarms of all classes"
	}
	slices.Sort(names)
	return "use its name in the cluster, " + strings.Join(names, " or ")
}

func writeFailedAlarms(w io.Writer, objects []ops.Object) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "OBJECT\tFAILED\tERROR")
	for _, o := range objects {
		switch s := o.Summary; {
		case s == nil:
			fmt.Fprintf(t, "%s\t?\t?\n", cli.OnLine(o.Object))
		case s.Alarm != nil && s.Alarm.IsFailed(): // otherwise it has changed since the listing
			fmt.Fprintf(t, "%s\t%s\t%s\n", cli.OnLine(o.Object),
				s.Alarm.FailedAt.Format(time.RFC3339), cli.OnLine(s.Alarm.Error))
		}
	}
	return t.Flush()
}

func dropFailedAlarm(ctx context.Context, a *shell.App, cl *shell.Asker, object string,
	asJSON bool) error {
	if err := cl.DropFailedAlarm(ctx, object); err != nil {
		return fmt.Errorf("cannot drop the alarm of %s: %w", cli.OnLine(object), err)
	}

	if asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"object": object, "alarm": true})
	}
	_, err := fmt.Fprintf(a.Out, "the failed alarm of %s was dropped\n", cli.OnLine(object))
	return err
}

func runFailedAlarms(a *shell.App, c *cobra.Command, f *shell.ClientFlags, class string,
	asJSON bool) error {
	if err := hosting.ValidateClass(class); err != nil {
		return shell.Usagef(c, "--failed-alarms: %v", err)
	}
	s := alarmSweep{class: class, outcome: "started", change: (*shell.Asker).RunFailedAlarm}
	return s.run(a, c, f, asJSON)
}

func dropFailedAlarms(a *shell.App, c *cobra.Command, f *shell.ClientFlags, class string,
	yes, asJSON bool) error {
	if err := hosting.ValidateClass(class); err != nil {
		return shell.Usagef(c, "--failed-alarms: %v", err)
	}
	if !yes {
		question := "Discard all failed alarms of class " + class + " forever?"
		if err := shell.Confirm(c, question, "nothing was dropped"); err != nil {
			return err
		}
	}
	s := alarmSweep{class: class, outcome: "dropped", change: (*shell.Asker).DropFailedAlarm}
	return s.run(a, c, f, asJSON)
}

// alarmSweep changes each failed alarm of a class once. It follows the order of the keys, so it
// does not meet an alarm again that has failed again.
type alarmSweep struct {
	class   string
	outcome string // what has become of a changed alarm
	change  func(*shell.Asker, context.Context, string) error

	mu      sync.Mutex
	changed int
	refused int
	refusal error // the first
}

func (s *alarmSweep) run(a *shell.App, c *cobra.Command, f *shell.ClientFlags, asJSON bool) error {
	cl, err := f.Asker(c)
	if err != nil {
		return err
	}
	defer cl.Close()

	err = s.changeAll(c.Context(), a, cl)
	summary := shell.Plural(s.changed, "failed alarm") + " " + s.outcome
	switch {
	case err != nil && s.changed+s.refused == 0:
		return err
	case err != nil:
		return fmt.Errorf("%w; %s before this error", err, summary)
	case s.refused > 0:
		return fmt.Errorf("%s, and %d refused, such as %w", summary, s.refused, s.refusal)
	case asJSON:
		return shell.WriteJSON(a.Out, map[string]int{s.outcome: s.changed})
	}
	_, err = fmt.Fprintln(a.Out, summary)
	return err
}

func (s *alarmSweep) changeAll(ctx context.Context, a *shell.App, cl *shell.Asker) error {
	p := a.NewProgress()
	defer p.Clear()
	for q := (ops.ObjectsRequest{Class: s.class}); ; {
		page, err := findFailedAlarms(ctx, cl, q)
		if err != nil {
			return err
		}

		g, failed := errgroup.WithContext(ctx)
		g.SetLimit(failedAtOnce)
		for _, o := range page.Objects {
			if failed.Err() != nil { // changes in flight still end, so that the count is right
				break
			}
			g.Go(func() error { return s.note(o.Object, s.change(cl, ctx, o.Object)) })
		}
		if err := cmp.Or(g.Wait(), context.Cause(ctx)); err != nil || page.Cursor == "" {
			return err
		}
		p.Show("%s %s", s.outcome, shell.Plural(s.changed, "failed alarm"))
		q.Cursor = page.Cursor
	}
}

// note counts the result of one change, and returns an error if the sweep must end. One object that
// refuses, for example because it is held, must not keep the others from their turn.
func (s *alarmSweep) note(object string, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, isAnswer := transport.Answer(err)
	switch {
	case err == nil:
		s.changed++
	case errors.Is(err, ops.ErrNoFailedAlarm): // it has changed since the listing
	case isAnswer && !ops.Passes(err) && !errors.Is(err, ops.ErrMayHaveRun):
		s.refused++
		s.refusal = cmp.Or(s.refusal, fmt.Errorf("%s: %w", cli.OnLine(object), err))
	default:
		return fmt.Errorf("%s: %w", cli.OnLine(object), err)
	}
	return nil
}
