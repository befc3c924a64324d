package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

const (
	deletions = 128 // at a time
	// cleanPasses bounds the passes over all classes. A message or a call that was under way may
	// store an object again, so the last pass is the one that finds nothing.
	cleanPasses = 20
)

// isPrefix matches the results of suite.NewPrefix. A shorter prefix could be that of real objects.
var isPrefix = regexp.MustCompile(`^bench-[0-9a-f]{10}$`)

func benchCleanCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	c := &cobra.Command{
		Use:   "clean PREFIX",
		Short: "Delete the objects that a killed benchmark has left",
		Long: `Delete the objects that a killed benchmark has left at --server, in all classes.
PREFIX is the one that it has printed.`,
		Args: shell.Exactly(1),
	}
	f.AddForEach(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if !isPrefix.MatchString(args[0]) {
			return shell.Usagef(c, "%q is not a benchmark's prefix; want one such as %s", args[0],
				"bench-0a1b2c3d4e")
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()

		n, err := deleteObjects(c.Context(), a, cl.Client, args[0])
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(a.Out, "%s deleted\n", shell.Plural(n, "object"))
		return err
	}
	return c
}

// runAndClean runs a workload once. On a cluster that stays, it then deletes what the run has made.
func (e *benchEnv) runAndClean(ctx context.Context, a *shell.App, f *benchFlags, w suite.Workload,
	o suite.Options, number int) (*bench.Result, error) {
	if f.starts() {
		return w.Run(ctx, &e.Env, o, number)
	}

	e.Prefix = suite.NewPrefix()
	fmt.Fprintf(a.Err, "The objects of %s have the prefix %s, and are deleted afterwards.\n", w.Name,
		e.Prefix)
	r, err := w.Run(ctx, &e.Env, o, number)
	a.ClearProgress()
	if ctx.Err() != nil {
		fmt.Fprintf(a.Err, "Deleting the objects. If you interrupt that, run `%s bench clean %s`.\n",
			a.Name, e.Prefix)
	}

	cl := ops.New(e.cl, e.Servers, max(f.Timeout, shell.DialTimeout))
	_, failure := deleteObjects(context.WithoutCancel(ctx), a, cl, e.Prefix)
	switch {
	case transport.CodeOf(failure) == transport.CodeForbidden: // a client may measure all the same
		fmt.Fprintf(a.Err, "Warning: the objects stay, because you may not delete them; let an admin "+
			"run `%s bench clean %s`.\n", a.Name, e.Prefix)
	case failure != nil:
		err = errors.Join(err, fmt.Errorf("%w; run `%s bench clean %s`", failure, a.Name, e.Prefix))
	}
	return r, err
}

// deleteObjects deletes all whose keys have a prefix. That includes other classes than the
// workload's, since a method may pass its own key on.
func deleteObjects(ctx context.Context, a *shell.App, cl *ops.Client, prefix string) (int, error) {
	classes, err := cl.ListClasses(ctx)
	if err != nil {
		return 0, fmt.Errorf("cannot delete the benchmark's objects: %w", err)
	}
	for _, c := range bench.Classes() { // nodes do not describe these
		classes = append(classes, c.Name())
	}
	classes = slices.Compact(slices.Sorted(slices.Values(classes)))

	p := a.NewProgress()
	defer p.Clear()
	total := 0
	for range cleanPasses {
		before := total
		for _, class := range classes {
			for q, more := (ops.ObjectsRequest{Class: class, Prefix: prefix}), true; more; {
				n, next, err := deletePage(ctx, cl, q)
				total += n
				if err != nil {
					return total, fmt.Errorf("cannot delete the benchmark's objects: %w", err)
				}
				p.Show("deleted %d objects", total)
				q.Cursor, more = next, next != ""
			}
		}
		if total == before {
			return total, nil
		}
	}
	return total, errors.New("cannot delete the benchmark's objects: something keeps calling them")
}

func deletePage(ctx context.Context, cl *ops.Client,
	q ops.ObjectsRequest) (deleted int, cursor string, _ error) {
	page, err := cl.Objects(ctx, q)
	if err != nil {
		return 0, "", err
	}

	var count atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(deletions)
	for _, o := range page.Objects {
		g.Go(func() error {
			err := cl.Delete(ctx, ops.DeleteRequest{Object: o.Object})
			if err != nil && !errors.Is(err, ops.ErrMayHaveRun) { // the next pass tells
				return err
			}
			count.Add(1)
			return nil
		})
	}
	err = g.Wait()
	return int(count.Load()), page.Cursor, err
}
