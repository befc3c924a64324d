package storecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/bound"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/tcp"
)

// listedQueue is a row of `queues list`.
type listedQueue struct {
	Name string `json:"name"`
	queue.Summary
	Producers   []string `json:"producers"` // Workers
	Consumer    string   `json:"consumer,omitempty"`
	Concurrency int      `json:"max_concurrency,omitempty"`
	DeadLetters string   `json:"dead_letter_queue,omitempty"`
}

func newQueuesListCommand(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the queues of the cluster",
		Long: `List each queue that a deployed Worker names or that has stored data, with its
backlog, its Workers, and whether it is paused.`,
		Args: shell.Exactly(0), Example: "  " + a.Name + " queues list"}
	t := addTarget(c)
	page := c.Flags().Int("page", 1, "for Wrangler scripts; page 1 has all queues")
	c.RunE = func(*cobra.Command, []string) error {
		if *page < 1 {
			return shell.Usagef(c, "--page must be at least 1")
		}
		ctx, cl, done, err := t.Dial()
		if err != nil {
			return err
		}
		defer done()
		operator := t.newAsker(cl).Client
		found, err := findQueues(ctx, cl, operator)
		if err != nil {
			return fmt.Errorf("cannot list the queues: %w", err)
		} else if *page > 1 {
			clear(found)
		}
		rows := []*listedQueue{}
		for _, name := range slices.Sorted(maps.Keys(found)) {
			found[name].Summary, err = readSummary(ctx, operator, name)
			if info, _ := cl.DescribeToken(); info.Role == tcp.RoleDeployer &&
				transport.CodeOf(err) == transport.CodeForbidden {
				fmt.Fprintf(a.Err, "Warning: the queue %s is left out: %v\n", cli.Shown(name), err)
				continue
			} else if err != nil {
				return fmt.Errorf("cannot read the queue %s: %w", cli.Shown(name), err)
			}
			rows = append(rows, found[name])
		}
		if t.JSON {
			return shell.WriteJSON(a.Out, rows)
		}
		return writeQueues(a.Out, rows)
	}
	return c
}

// findQueues returns the queues that stable versions name or that have data, without summaries.
func findQueues(ctx context.Context, cl *client.Client,
	operator *ops.Client) (map[string]*listedQueue, error) {
	all := map[string]*listedQueue{}
	add := func(name string) {
		all[name] = cmp.Or(all[name], &listedQueue{Name: name, Producers: []string{}})
	}
	for q := (ops.ObjectsRequest{Class: binding.ClassQueue}); ; {
		if info, _ := cl.DescribeToken(); info.Role == tcp.RoleDeployer {
			break // it has only the queues that its Workers name
		}
		page, err := operator.Objects(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			add(o.Key)
		}
		if q.Cursor = page.Cursor; q.Cursor == "" {
			break
		}
	}
	overview, err := deploy.ReadOverview(ctx, cl)
	if err != nil {
		return nil, err
	}
	for _, worker := range slices.Sorted(maps.Keys(overview.Table.Workers)) {
		v := bound.FindStable(overview.Table, worker)
		if v == nil {
			continue
		}
		for _, b := range v.External {
			names := b.ListQueues()
			for _, name := range names {
				add(name)
			}
			switch q := all[b.Target]; {
			case b.Kind == binding.Consumer:
				q.Consumer, q.Concurrency = worker, b.FindConcurrency()
				q.DeadLetters = strings.Join(names[1:], "")
			case b.Kind == binding.Queue && !slices.Contains(q.Producers, worker):
				q.Producers = append(q.Producers, worker)
			}
		}
	}
	return all, nil
}

// readSummary reads a queue's records, so it needs only the right to see.
func readSummary(ctx context.Context, operator *ops.Client, name string) (s queue.Summary,
	_ error) {
	for _, prefix := range queue.ListSummaryPrefixes() {
		found, err := operator.Storage(ctx, ops.StorageRequest{
			Object: binding.ClassQueue + "/" + name, Prefix: value.Text(prefix)})
		if err != nil {
			return s, err
		}
		for _, e := range found.Storage {
			if err := s.Read(string(e.Key), e.Value); err != nil {
				return s, err
			}
		}
		if len(found.Storage) > 0 {
			break
		}
	}
	return s, nil
}

func writeQueues(out io.Writer, rows []*listedQueue) error {
	if len(rows) == 0 {
		_, err := fmt.Fprintln(out, "There are no queues.")
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NAME\tDELIVERY\tMESSAGES\tBYTES\tSET ASIDE\tPRODUCERS\tCONSUMER\tCONCURRENCY")
	for _, q := range rows {
		delivery, concurrency := "no consumer", "-"
		if q.Consumer != "" {
			delivery, concurrency = "active", fmt.Sprint(q.Concurrency)
		}
		if q.Paused {
			delivery = "paused"
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%s\t%s\t%s\n", cli.Shown(q.Name), delivery, q.Messages,
			q.Bytes, q.SetAside, cmp.Or(strings.Join(q.Producers, ", "), "-"),
			cmp.Or(q.Consumer, "-"), concurrency)
	}
	return w.Flush()
}
