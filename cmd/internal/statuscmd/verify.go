package statuscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// NewVerify returns the command verify.
func NewVerify(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var dirs []string
	var asJSON, sql bool
	c := &cobra.Command{
		Use:   "verify",
		Short: "Check that replicas agree, or that SQL databases are intact",
		Long: `Check the records of all replicas for these invariants:

  - write batches from two owners never interleave
  - each fencing token had one holder, and none of its batches is missing
  - epochs never decreased, and each epoch had one ring
  - all replicas applied the same batches

By default, the command checks a running cluster without interrupting it. With
--data, it reads the directories of stopped nodes without modifying them. It
then also looks for damaged files, replays the remaining logs, and compares the
replicas key by key.

The exit code is 1 if a check fails. Checks that could not run are listed, but
are not errors.

With --sql, the command instead runs SQLite's integrity check on every SQL
database of a running cluster, including D1, without waking any object. It
downloads each database, and needs temporary disk space for the largest one.
--timeout then applies to each request. The exit code is 1 if a database is
damaged or could not be checked.`,
		Args: shell.Exactly(0),
	}
	f.Add(c)
	c.Flags().StringSliceVar(
		&dirs, "data", nil,
		"data `directories` of stopped nodes of one cluster, to check instead of --server",
	)
	c.Flags().BoolVar(&sql, "sql", false, "check the integrity of all SQL databases instead")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if sql {
			return verifySQL(a, c, &f, asJSON)
		}

		v, err := verifyCluster(a, c, &f, dirs)
		if err != nil {
			return err
		}
		if asJSON {
			err = shell.WriteJSON(a.Out, v)
		} else {
			err = writeVerification(a.Out, v)
		}
		if err == nil && !v.OK {
			err = fmt.Errorf("the guarantee was not kept: %d violations", len(v.Violations))
		}
		return err
	}
	return c
}

func verifyCluster(a *shell.App, c *cobra.Command, f *shell.ClientFlags,
	dirs []string) (*ops.Verification,
	error) {
	said := progressTo(a.Err)
	if c.Flags().Changed("data") {
		if shell.NamesCluster(c) {
			return nil, shell.Usagef(c, "--data and --server: want only one of them")
		}
		for i, d := range dirs {
			if dirs[i] = strings.TrimSpace(d); dirs[i] == "" {
				return nil, shell.Usagef(c,
					"--data: want at least one directory, and no empty name")
			}
		}
		if len(dirs) == 0 {
			return nil, shell.Usagef(c, "--data: want at least one directory")
		}
		ctx := c.Context()
		// Reading much data may take long, so there is no default limit.
		if c.Flags().Changed("timeout") {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, f.Timeout)
			defer cancel()
		}
		return admin.VerifyData(ctx, dirs, slog.New(slog.DiscardHandler), said)
	}
	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil {
		return nil, err
	}
	defer done()
	var all []string
	for _, s := range f.Servers {
		v, err := admin.VerifyCluster(ctx, cl, s, said)
		if err == nil {
			return v, nil
		}
		all = append(all, err.Error())
		if ctx.Err() != nil {
			break
		}
	}
	return nil, errors.New("no node answered:\n" + strings.Join(all, "\n"))
}

// progressTo returns a function that prints the progress of a verification at intervals.
func progressTo(w io.Writer) ops.Progress {
	last := time.Now()
	return func(done, total int, what string) {
		if time.Since(last) < shell.ProgressPause {
			return
		}
		last = time.Now()
		fmt.Fprintf(w, "verified %d of %d; now %s\n", done, total, what)
	}
}

func writeVerification(w io.Writer, v *ops.Verification) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t,
		"SHARD\tCOPIES\tTOKENS\tBATCHES\tREFUSED\tFROM\tSINCE\tEQUAL\tLAST\tKEYS\tRESULT")
	for _, g := range v.Groups {
		result := "kept"
		if g.Copies == 0 {
			result = "not checked"
		}
		if g.Violations > 0 {
			result = fmt.Sprintf("%d VIOLATIONS", g.Violations)
		}
		equal := "-"
		if g.EqualTo > 0 {
			equal = fmt.Sprintf("%d-%d", g.EqualFrom, g.EqualTo)
		}
		since := g.Since
		if since == "" {
			since = "-"
		}
		keys := "-" // not compared
		if g.Keys > 0 {
			keys = fmt.Sprint(g.Keys)
		}
		fmt.Fprintf(t, "%s\t%d/%d\t%d\t%d\t%d\t%d\t%s\t%s\t%d\t%s\t%s\n",
			strings.TrimPrefix(g.Group, "shard-"), g.Copies, g.Expected, g.Tokens, g.Batches,
			g.Refused, g.From, since, equal, g.Last, keys, result)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(w, "\ncluster %s  rings of epochs %d to %d\n", v.Cluster, v.Rings.From, v.Rings.To)
	for _, n := range v.Nodes {
		fmt.Fprintf(w, "node %s  %s\n", n.ID, n.From)
	}
	list := func(what string, lines []string) {
		if len(lines) == 0 {
			return
		}
		fmt.Fprintf(w, "\n%s:\n", what)
		for _, l := range lines {
			fmt.Fprintf(w, "  %s\n", l)
		}
	}
	var wrong []string
	for _, n := range v.Wrong {
		wrong = append(wrong,
			fmt.Sprintf("node %s sent %d to node %s: keep its directory, and run doctor", n.Node,
				n.Refused, strings.Join(n.By, ", ")))
	}
	list("inconsistent messages, which were ignored", wrong)
	list("not checked", v.Unchecked)
	list("violations", v.Violations)
	if v.OK {
		_, err := fmt.Fprintln(
			w,
			"\nkept: in all that was checked, each shard had one owner at a time, and its "+
				"replicas agree",
		)
		return err
	}
	return nil
}
