package movecmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

func newRelease(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "release [WORKER]", Args: shell.Between(0, 1),
		Short: "Give up the classes that an upload has reserved",
		Long: `Give up the names that "move upload" has reserved for the classes of WORKER
(default: that of the Wrangler file). It deletes nothing, and leaves deployed
classes alone.

It fails while such a class has objects, because the next Worker with a class of
that name would get them.`,
		Example: "  " + a.Name + " move release"}
	f := addFlags(c)
	f.addCluster(c)
	keeps := c.Flags().Bool("keep-objects", false,
		"leave the uploaded objects to the next Worker with such a class")

	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			p, err := f.readProject()
			if err != nil {
				return err
			}
			args = []string{p.outline.Worker}
		}
		cluster, err := f.cluster.Asker(c)
		if err != nil {
			return err
		}
		defer cluster.Close()

		classes, err := releaseClasses(c.Context(), cluster, args[0], *keeps)
		if err != nil {
			return fmt.Errorf("cannot release the classes of %s: %w", cli.Shown(args[0]), err)
		}

		if f.asJSON {
			return shell.WriteJSON(a.Out, map[string]any{"released": classes})
		}
		_, err = fmt.Fprintln(a.Out, choose(len(classes) > 0, "Released "+joinWords(classes)+".",
			"No class is reserved for "+cli.Shown(args[0])+"."))
		return err
	}
	return c
}

// releaseClasses returns the names that were reserved for a Worker.
func releaseClasses(ctx context.Context, cluster *shell.Asker, worker string,
	keepsObjects bool) ([]string, error) {
	classes := []string{}
	table, _, err := deploy.List(ctx, cluster.Conn)
	if err != nil || table == nil {
		return classes, err
	}
	for name, c := range table.Names.Reservations() {
		if c.Worker == worker {
			classes = append(classes, name)
		}
	}
	if len(classes) == 0 {
		return classes, nil
	}
	slices.Sort(classes)

	var deletions []string
	for _, name := range classes {
		page, err := cluster.Objects(ctx, ops.ObjectsRequest{Class: name, Limit: 1})
		if err != nil {
			return nil, err
		}
		if len(page.Objects) > 0 && !keepsObjects {
			deletions = append(deletions, "`delete "+name+" --all`")
		}
	}
	if len(deletions) > 0 {
		return nil, fmt.Errorf("the next Worker with such a class would get its uploaded objects; "+
			"run %s first, or pass --keep-objects", joinWords(deletions))
	}
	return classes, deploy.ReleaseClasses(ctx, cluster.Conn, worker)
}
