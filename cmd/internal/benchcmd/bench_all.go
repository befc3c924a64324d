package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

func benchAllCommand(a *shell.App) *cobra.Command {
	var f benchFlags
	var only []string
	c := &cobra.Command{
		Use:   "all",
		Short: "Run all workloads and print one table",
		Long: `Run all workloads, each with its own load, and print one table.

Each workload starts its own cluster. With --server, they share that cluster, and
workloads that stop nodes are reported as skipped. If a workload fails, the
others still run, and the exit code is 1.`,
		Args: shell.Exactly(0),
	}
	f.ClientFlags.Add(c)
	f.addRun(c, 3)
	c.Flags().BoolVar(
		&f.short, "short", false,
		"use fewer objects and less time: about 6 minutes in total on two CPUs",
	)
	c.Flags().StringSliceVar(&only, "only", nil, "run only these `workloads`")
	c.Flags().Lookup("timeout").Usage = "how long one call may take"
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !c.Flags().Changed("start") && shell.NamesCluster(c) {
			f.start = 0
		}
		f.timeoutGiven = c.Flags().Changed("timeout")
		if err := f.checkRun(c); err != nil {
			return err
		}
		for _, name := range only {
			if _, err := suite.Lookup(name); err != nil {
				return shell.Usagef(c, "--only: %v", err)
			}
		}
		return benchAll(c.Context(), a, &f, only)
	}
	return c
}

func benchAll(ctx context.Context, a *shell.App, f *benchFlags, only []string) error {
	var all []*bench.Result
	var failures []error
	for _, w := range suite.Workloads() {
		if len(only) > 0 && !slices.Contains(only, w.Name) {
			continue
		}
		if why := f.leftOut(w); why != "" {
			fmt.Fprintf(a.Err, "%-12s skipped: %s\n", w.Name, why)
			continue
		}
		began := time.Now()
		results, err := benchRuns(ctx, a, f.forWorkload(w), w, f.forWorkload(w).options(w))
		all = append(all, results...)
		word := "done"
		if wrong := bench.Wrong(results); err != nil || wrong != nil {
			word = "FAILED"
			failures = append(failures, err, wrong)
		}
		fmt.Fprintf(a.Err, "%-12s %s after %.0f s\n", w.Name, word, time.Since(began).Seconds())
		if ctx.Err() != nil {
			break
		}
	}
	return benchFailed(errors.Join(append([]error{showResults(a, f, all)}, failures...)...))
}

// leftOut returns the reason why a workload cannot run, or "" if it can.
func (f *benchFlags) leftOut(w suite.Workload) string {
	switch {
	case w.Name == "js" && hook.Workers == nil:
		return hook.ErrNotLinked.Error()
	case w.Name == "js" && !f.starts():
		return "it deploys a Worker, and must not replace those at --server"
	case f.starts():
		return ""
	case w.Faults:
		return "it stops nodes, and cannot control those at --server"
	case w.Web:
		return "it needs the web ports of a cluster that bench starts"
	case w.Name == "single":
		return "it needs a cluster of one node"
	}
	return ""
}

// forWorkload returns the flags for one workload, with its own load, and its own number of nodes if
// that is not the usual one.
func (f *benchFlags) forWorkload(w suite.Workload) *benchFlags {
	own := *f
	own.o = w.Default
	if f.short {
		own.o = w.Short
	}
	if own.starts() && w.Nodes != 3 {
		own.start = w.Nodes
	}
	return &own
}
