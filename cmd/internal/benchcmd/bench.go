package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// NewBench returns the command bench.
func NewBench(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "bench WORKLOAD",
		Short: "Measure a cluster's throughput and latency",
		Long: `Measure a cluster's throughput and latency.

By default, a workload starts a local cluster that stores its data on disk and
shares the CPUs with the load generator. Use --server to measure a running
cluster instead; the workload then deletes its objects afterwards. Each built-in
workload checks the stored data against the replies it received, and exits with
code 1 if they differ. "bench call" measures a method of your own.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				_, err := suite.Lookup(args[0])
				return shell.Usagef(c, "unknown command %q: %v, counter, call or all%s", args[0], err,
					cli.SuggestCommand(c, args[0]))
			}
			return shell.NeedCommand(c, args)
		},
	}
	c.AddCommand(benchCounterCommand(a), benchAllCommand(a), benchCallCommand(a),
		benchCleanCommand(a))
	for _, w := range suite.Workloads() {
		c.AddCommand(benchWorkloadCommand(a, w))
	}
	return c
}

// benchCounterCommand is the oldest workload. All its settings are flags, and it starts a cluster
// only with --start.
func benchCounterCommand(a *shell.App) *cobra.Command {
	var f benchFlags
	var mode string
	c := &cobra.Command{
		Use:   "counter",
		Short: "Increments, reads or echoes on the built-in class Counter",
		Long: `Call objects of the built-in class Counter. In a closed loop, each caller waits
for its reply before it calls again.

The command measures the cluster at --server. With --start N, it starts N local
nodes instead, on free ports and in a temporary directory; they share the CPUs
with the load generator. It exits with code 1 if the final counters do not match
the acknowledged increments.`,
		Args: shell.Exactly(0),
	}
	l := bench.Load{Callers: 256, Objects: 1000, Payload: 64, Window: 10 * time.Second,
		Warmup: 2 * time.Second}
	f.add(c, suite.Workload{Name: "counter", Default: suite.Options{Load: l}})
	c.Flags().IntVar(&f.o.Payload, "payload", l.Payload, "size of an echo in bytes")
	c.Flags().StringVar(
		&mode, "mode", string(suite.Increment),
		"increment (a durable write), get (a read) or echo (no storage)",
	)
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch suite.Mode(mode) {
		case suite.Increment, suite.Get, suite.Echo:
		default:
			return shell.Usagef(c, "--mode %q: want increment, get or echo", mode)
		}
		if err := f.check(c); err != nil {
			return err
		}
		return benchOne(a, c, &f, suite.NewCounterWorkload("Counter", suite.Mode(mode)))
	}
	return c
}

func benchWorkloadCommand(a *shell.App, w suite.Workload) *cobra.Command {
	var f benchFlags
	c := &cobra.Command{
		Use:   w.Name,
		Short: upper(w.Summary),
		Long:  upper(w.Summary) + ".\n\n" + fold(w.Text, 80),
		Args:  shell.Exactly(0),
	}
	f.add(c, w)
	f.addOwn(c, w)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := f.checkFor(c, w); err != nil {
			return err
		}
		return benchOne(a, c, &f, w)
	}
	return c
}

// checkFor completes the flags of a workload's own command, and checks them.
func (f *benchFlags) checkFor(c *cobra.Command, w suite.Workload) error {
	f.own(c, w)
	if err := f.check(c); err != nil {
		return err
	}
	if w.Faults && !f.starts() && f.faultCmd == "" {
		return shell.Usagef(c, "cannot control the processes of the cluster at --server: "+
			"pass --start N to start a local cluster, or --fault-cmd")
	}
	return nil
}

func upper(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// fold wraps a text into lines of at most width bytes.
func fold(text string, width int) string {
	var b strings.Builder
	used := 0
	for _, word := range strings.Fields(text) {
		switch {
		case used == 0:
		case used+1+len(word) > width:
			b.WriteByte('\n')
			used = 0
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += len(word)
	}
	return b.String()
}

// benchOne runs one workload and prints the results.
func benchOne(a *shell.App, c *cobra.Command, f *benchFlags, w suite.Workload) error {
	results, err := benchRuns(c.Context(), a, f, w, f.options(w))
	return benchFailed(errors.Join(err, showResults(a, f, results), bench.Wrong(results)))
}

// benchRuns runs a workload as often as the flags say. If a run fails, it returns the results so
// far.
func benchRuns(
	ctx context.Context, a *shell.App, f *benchFlags, w suite.Workload, o suite.Options,
) (results []*bench.Result, err error) {
	suite.EaseGC()
	var e *benchEnv
	defer func() {
		if e != nil {
			err = errors.Join(err, e.close())
		}
	}()
	for i := range f.runs {
		for _, o := range pair(o, i) {
			if e != nil && w.Alone && f.starts() {
				closing := e.close()
				e = nil
				if closing != nil {
					return results, closing
				}
			}
			if e == nil {
				if e, err = openBench(ctx, a, f, w); err != nil {
					return results, err
				}
			}
			r, err := e.runAndClean(ctx, a, f, w, o, i+1)
			a.ClearProgress()
			if r != nil {
				results = append(results, r)
			}
			if err == nil && f.backup && !w.Faults {
				err = e.checkBackup(ctx)
			}
			if err == nil && f.traces > 0 && !w.Faults {
				err = e.checkSpans(ctx)
			}
			if err != nil {
				return results, err
			}
		}
	}
	return results, nil
}

// benchFailed keeps only the text of an error. If a call inside may have run, that must not become
// the exit code of the measurement.
func benchFailed(err error) error {
	if _, usage := errors.AsType[*shell.UsageError](err); err == nil || usage {
		return err
	}
	return errors.New(err.Error())
}

// showResults prints the results, and draws them if --plot is set.
func showResults(a *shell.App, f *benchFlags, results []*bench.Result) error {
	if len(results) == 0 {
		return nil
	}
	var err error
	if f.asJSON {
		err = shell.WriteJSON(a.Out, results)
	} else {
		err = bench.WriteTable(a.Out, results)
	}
	if f.plot == "" {
		return err
	}
	return errors.Join(err, writePlot(f.plot, results))
}

// showBenchProgress overwrites one line of the terminal. Call it only if onTerminal.
func showBenchProgress(workload string, p bench.Progress) {
	doing := p.Doing
	if p.Warmup {
		doing = "warming up"
	}
	if doing != "" {
		doing = "  " + doing
	}
	fmt.Fprintf(
		os.Stderr, "\r\x1b[K%s: %3.0fs  %.0f ops/s  %d errors%s", workload, p.Elapsed.Seconds(),
		p.Rate, p.Errors, doing,
	)
}
