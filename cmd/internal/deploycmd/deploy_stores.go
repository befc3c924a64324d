package deploycmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// confirmStores asks before a binding leaves a store that has data, or joins a database that seems
// to be another project's. A store begins with its first use, so a wrong ID causes no other error.
func confirmStores(ctx context.Context, a *shell.App, c *cobra.Command, cl *client.Client,
	f *deployFlags, u *deploy.Upload) error {
	table, err := deploy.ListBindings(ctx, cl)
	if table == nil {
		return err // without an error, the deployment is refused with a better explanation
	}

	var joined []string
	for _, b := range u.External {
		if err := deploy.CheckDatabaseID(table, u.Worker, b); err != nil {
			return fmt.Errorf("cannot deploy %s: %w", u.Worker, err)
		}
		if text := deploy.DescribeOtherName(table, u.Worker, b); text != "" {
			joined = append(joined, text)
		}
	}
	left := deploy.DescribeLeaving(ctx, ops.New(cl, f.Servers, f.Timeout),
		table.Workers[u.Worker], u)
	printWarnings(a, slices.Concat(left, joined))
	for _, text := range deploy.DescribeSharing(table, u.Worker, u.External) {
		fmt.Fprintf(a.Err, "Note: %s.\n", text)
	}

	switch {
	case len(left)+len(joined) == 0 || f.yes:
		return nil
	case len(left) > 0:
		return confirm(c, "Deploy anyway?", "cannot deploy "+u.Worker+": a binding would leave its "+
			"data behind; undo that change in the Wrangler file, or pass --yes")
	}
	return confirm(c, "Deploy anyway?", "cannot deploy "+u.Worker+": it would share another "+
		"Worker's database; remove database_id to get a database of its own, or pass --yes")
}

// ClassLine returns the line that tells the reader of w about a deployed class. Only a terminal
// gets the short form: a script that reads the name in the cluster would take "deployed" for it.
func ClassLine(w io.Writer, class, inCluster string) string {
	if f, ok := w.(*os.File); ok && class == inCluster && shell.IsTerminal(f) {
		return fmt.Sprintf("Class %s is deployed.\n", class)
	}
	return fmt.Sprintf("Class %s is %s in the cluster.\n", class, inCluster)
}

// WriteStores prints the stores of bindings, except those that known has already.
func WriteStores(w io.Writer, stores, known map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(stores)) {
		if known[name] != stores[name] {
			fmt.Fprintf(w, "Binding %s is %s in the cluster.\n", name, stores[name])
		}
	}
}

// WriteWorkflows prints the classes of workflows, except those that known has already.
func WriteWorkflows(w io.Writer, classes, known map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(classes)) {
		if known[name] == "" {
			fmt.Fprintf(w, "Workflow %s is %s in the cluster.\n", name, classes[name])
		}
	}
}
