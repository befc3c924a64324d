package objectcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// NewDelete returns the command delete.
func NewDelete(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var all, yes, asJSON bool
	c := &cobra.Command{
		Use:   "delete CLASS/KEY | CLASS --all",
		Short: "Delete an object, or all objects of a removed class",
		Long: `Delete all of an object's data: its storage, alarm, schedules, expiry, index
entries, pending outgoing messages and idempotency keys. An object whose events
do not end within a few seconds is reset. Deleting an R2 bucket also deletes its
blobs.

--all deletes every object of a class that you have removed. It fails while any
node still serves the class.

A deletion takes effect at most once, and never starts after the command has
timed out. Exit code 3 means that the outcome is unknown.

The command asks for confirmation unless you pass --yes, which is required
without a terminal.`,
		Example: fmt.Sprintf("  %s delete Counter/hello\n  %s delete OldClass --all --yes",
			a.Name, a.Name),
		Args: shell.Exactly(1),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().BoolVar(&all, "all", false, "delete all objects of a class that no node serves")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		what := args[0]
		if all {
			if err := hosting.ValidateClass(what); err != nil {
				return shell.Usagef(c, "--all: %v", err)
			}
			what = "all objects of class " + what
		} else if _, err := shell.ObjectArgument(c, args); err != nil {
			return err
		}
		if !yes {
			if err := shell.Confirm(c, "Delete "+cli.OnLine(what)+" forever?",
				"nothing was deleted"); err != nil {
				return err
			}
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		var n int
		if all {
			n, err = deleteAll(a, c, cl, args[0])
		} else {
			n, err = deleteObject(c.Context(), a, cl, args[0])
		}
		if errors.Is(err, ops.ErrMayHaveRun) {
			return fmt.Errorf("%w; run inspect to see what is stored", err)
		} else if err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, map[string]int{"deleted": n})
		}
		_, err = fmt.Fprintf(a.Out, "%s deleted\n", shell.Plural(n, "object"))
		return err
	}
	return c
}

// deleteObject deletes an object, and the blobs of a bucket. The bucket goes first, so that no file
// lacks a blob. The blobs are listed before that, because later ones may belong to new files.
func deleteObject(ctx context.Context, a *shell.App, cl *shell.Asker, object string) (int, error) {
	var blobs []string
	for blob, err := range ops.ListBlobs(ctx, cl.Objects, object) {
		if err != nil {
			return 0, err
		}
		blobs = append(blobs, blob)
	}
	if err := cl.Delete(ctx, ops.DeleteRequest{Object: object}); err != nil {
		return 0, err
	}
	p := a.NewProgress()
	defer p.Clear()
	for i, blob := range blobs {
		if err := cl.Delete(ctx, ops.DeleteRequest{Object: blob}); err != nil {
			return 0, fmt.Errorf("%w; the bucket is deleted, but has left %s", err,
				shell.Plural(len(blobs)-i, "blob"))
		}
		p.Show("deleted %d of %d blobs", i+1, len(blobs))
	}
	return 1 + len(blobs), nil
}

func deleteAll(a *shell.App, c *cobra.Command, cl *shell.Asker, class string) (n int, err error) {
	p := a.NewProgress()
	defer p.Clear()
	for q := (ops.ObjectsRequest{Class: class}); ; {
		page, err := cl.Objects(c.Context(), q)
		if err != nil {
			return n, err
		}
		if len(page.Serving) > 0 {
			return n, fmt.Errorf(
				"class %s is served by %s: --all deletes only classes that no node serves",
				class, strings.Join(page.Serving, ", "))
		}
		for _, o := range page.Objects {
			if err := cl.Delete(c.Context(),
				ops.DeleteRequest{Object: o.Object, Unserved: true}); err != nil {
				return n, fmt.Errorf("%w; %s deleted before this error", err, shell.Plural(n,
					"object"))
			}
			n++
			p.Show("deleted %d objects", n)
		}
		if q.Cursor = page.Cursor; q.Cursor == "" {
			return n, nil
		}
	}
}
