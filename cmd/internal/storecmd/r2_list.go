package storecmd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
)

func newR2List(a *shell.App) *cobra.Command {
	c := newR2BucketCommand(a, &cobra.Command{Use: "list BUCKET[/PREFIX]", Args: shell.Exactly(1),
		Short: "List files",
		Long: `List files with the time of their upload and their size in bytes. --json adds their
metadata. BUCKET is a bucket's name, or its binding in the Wrangler file.`,
		Example: "  " + a.Name + " r2 object list photos --prefix 2026/ --delimiter /"})
	prefix := c.Flags().String("prefix", "", "list only the keys that begin with this `text`")
	delimiter := c.Flags().String("delimiter", "",
		"show keys in which this `text` follows the prefix as one folder")
	c.RunE = func(_ *cobra.Command, args []string) error {
		name, start, _ := strings.Cut(args[0], "/")
		return c.useBucket(name, "list "+cli.Shown(args[0]), func(ctx context.Context) error {
			show, stop := showProgress(a, !printsToTerminal(a), "listing")
			defer stop()
			files := func(yield func(r2.File, error) bool) {
				count := 0
				c.reader.List(ctx, start+*prefix, *delimiter)(func(f r2.File, err error) bool {
					count++
					show("listing: %s", shell.Plural(count, "key"))
					return yield(f, err)
				})
			}
			if c.target.JSON {
				return writeR2JSON(a.Out, files)
			}
			return writeR2Lines(a.Out, files)
		})
	}
	return c.Command
}

func isR2Folder(f r2.File) bool { return f.Version == "" }

func writeR2JSON(out io.Writer, files iter.Seq2[r2.File, error]) error {
	list := newJSONList(out, "[]")
	for f, err := range files {
		switch {
		case err != nil:
		case isR2Folder(f):
			err = list.addIndented(map[string]string{"prefix": f.Key})
		default:
			err = list.addIndented(r2folder.Describe(f))
		}
		if err != nil {
			return err
		}
	}
	return list.finish(nil)
}

// writeR2Lines uses columns of a fixed width, because it never holds the whole list.
func writeR2Lines(out io.Writer, files iter.Seq2[r2.File, error]) error {
	buffer := bufio.NewWriter(cli.Unfiltered(out))
	defer buffer.Flush()
	for f, err := range files {
		if err != nil {
			return err
		}
		uploaded, size := "", "folder"
		if !isR2Folder(f) {
			uploaded, size = time.UnixMilli(f.Uploaded).UTC().Format(time.RFC3339),
				fmt.Sprint(f.Size)
		}
		_, err := fmt.Fprintf(cli.Terminal{W: buffer}, "%-20s  %10s  %s\n", uploaded, size,
			cli.OnLine(f.Key))
		if err != nil {
			return err
		}
	}
	return buffer.Flush()
}
