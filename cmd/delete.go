package cmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/node/ops"
)

func (a *app) deleteCommand() *cobra.Command {
	var f clientFlags
	var all, yes, asJSON bool
	c := &cobra.Command{
		Use:   "delete CLASS/KEY | CLASS --all",
		Short: "Delete an object, or all objects of a removed class",
		Long: `Delete all of an object's data: its storage, alarm, schedules, expiry, index
entries, pending outgoing messages and idempotency keys. The object must become
idle within --timeout. Deleting an R2 bucket also deletes its blobs.

--all deletes every object of a class that you have removed. It fails while any
node still serves the class.

A deletion takes effect at most once, and never starts after the command has
timed out. Exit code 3 means that the outcome is unknown.

The command asks for confirmation unless you pass --yes, which is required
without a terminal.`,
		Example: fmt.Sprintf("  %s delete Counter/hello\n  %s delete OldClass --all --yes",
			a.name, a.name),
		Args: exactly(1),
	}
	f.addForEach(c)
	c.Flags().BoolVar(&all, "all", false, "delete all objects of a class that no node serves")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		what := args[0]
		if all {
			if err := actor.ValidateClass(what); err != nil {
				return usagef(c, "--all: %v", err)
			}
			what = "all objects of class " + what
		} else if _, err := objectArgument(c, args); err != nil {
			return err
		}
		if !yes {
			if err := confirm(c, "Delete "+cli.OnLine(what)+" forever?",
				"nothing was deleted"); err != nil {
				return err
			}
		}
		cl, err := f.asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		var n int
		if all {
			n, err = a.deleteAll(c, cl, args[0])
		} else {
			n, err = a.deleteObject(c.Context(), cl, args[0])
		}
		if errors.Is(err, ops.ErrMayHaveRun) {
			return fmt.Errorf("%w; run inspect to see what is stored", err)
		} else if err != nil {
			return err
		}
		if asJSON {
			return writeJSON(a.out, map[string]int{"deleted": n})
		}
		_, err = fmt.Fprintf(a.out, "%s deleted\n", plural(n, "object"))
		return err
	}
	return c
}

// deleteObject deletes an object, and the blobs of a bucket. The bucket goes first, so that no file
// lacks a blob. The blobs are listed before that, because later ones may belong to new files.
func (a *app) deleteObject(ctx context.Context, cl *asker, object string) (int, error) {
	blobs, err := listBlobs(ctx, cl, object)
	if err != nil {
		return 0, err
	}
	if err := cl.Delete(ctx, ops.DeleteRequest{Object: object}); err != nil {
		return 0, err
	}
	p := a.newProgress()
	defer p.clear()
	for i, blob := range blobs {
		if err := cl.Delete(ctx, ops.DeleteRequest{Object: blob}); err != nil {
			return 0, fmt.Errorf("%w; the bucket is deleted, but has left %s", err,
				plural(len(blobs)-i, "blob"))
		}
		p.show("deleted %d of %d blobs", i+1, len(blobs))
	}
	return 1 + len(blobs), nil
}

// listBlobs returns nothing unless the object is an R2 bucket.
func listBlobs(ctx context.Context, cl *asker, object string) (blobs []string, _ error) {
	bucket, more := strings.CutPrefix(object, binding.ClassR2+"/")
	for q := (ops.ObjectsRequest{Class: binding.ClassBlob, Prefix: bucket + "/"}); more; {
		page, err := cl.Objects(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, o := range page.Objects {
			random := strings.TrimPrefix(o.Object, q.Class+"/"+q.Prefix)
			if !strings.Contains(random, "/") { // or its bucket has a longer name
				blobs = append(blobs, o.Object)
			}
		}
		q.Cursor, more = page.Cursor, page.Cursor != ""
	}
	return blobs, nil
}

func (a *app) deleteAll(c *cobra.Command, cl *asker, class string) (n int, err error) {
	p := a.newProgress()
	defer p.clear()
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
				return n, fmt.Errorf("%w; %s deleted before this error", err, plural(n, "object"))
			}
			n++
			p.show("deleted %d objects", n)
		}
		if q.Cursor = page.Cursor; q.Cursor == "" {
			return n, nil
		}
	}
}

// confirm asks the user a yes-or-no question. It fails without a terminal. If the answer is no, it
// returns an error with the text declined.
func confirm(c *cobra.Command, question, declined string) error {
	in := c.InOrStdin()
	if f, ok := in.(*os.File); !ok || !isTerminal(f) {
		return usagef(c,
			"this cannot be undone, and there is no terminal to confirm it: pass --yes")
	}
	fmt.Fprintf(c.ErrOrStderr(), "%s [y/N] ", question)
	answer, _ := bufio.NewReader(in).ReadString('\n') // EOF means no
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errors.New(declined)
}

// isTerminal reports whether f may be a terminal. /dev/null is a character device, too.
func isTerminal(f *os.File) bool {
	st, err := f.Stat()
	if err != nil || st.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(st, null)
}
