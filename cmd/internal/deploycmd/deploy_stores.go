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
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// confirmLeaving asks before a binding leaves a store that has data. Nobody creates a store, so a
// changed id would otherwise give the application an empty one without any error.
func confirmLeaving(ctx context.Context, a *shell.App, c *cobra.Command, cl *client.Client,
	f *deployFlags, u *deploy.Upload) error {
	table, _, err := deploy.List(ctx, cl)
	if transport.UnknownRequest(err) || transport.CodeOf(err) == transport.CodeForbidden {
		return nil // the deployment is refused too, with a better explanation
	} else if err != nil {
		return err
	}
	warnings := deploy.DescribeLeaving(ctx, ops.New(cl, f.Servers, f.Timeout),
		table.Workers[u.Worker], u)
	printWarnings(a, warnings)
	if len(warnings) == 0 || f.yes {
		return nil
	}
	if in, ok := c.InOrStdin().(*os.File); !ok || !shell.IsTerminal(in) {
		return shell.Usagef(c,
			"cannot deploy %s: a binding would leave its data behind; undo that "+
				"change in the Wrangler file, or pass --yes", u.Worker)
	}
	return shell.Confirm(c, "Deploy anyway?", "nothing was deployed")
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
