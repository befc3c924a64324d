package deploycmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
)

// NewCache returns the command cache.
func NewCache(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "cache",
		Short:   "Purge what a Worker has stored with the Cache API",
		Example: fmt.Sprintf("  %s cache purge", a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE:    shell.NeedCommand,
	}
	c.AddCommand(cachePurgeCommand(a))
	return c
}

func cachePurgeCommand(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:   "purge",
		Short: "Empty a Worker's caches on all nodes and gateways",
		Long: `Empty caches.default and the named caches of one Worker, on all nodes and
gateways. Gateways follow within a second. An unreachable node keeps its entries
until it is back, and the command names it.`,
		Example: fmt.Sprintf("  %s cache purge --name shop", a.Name),
		Args:    shell.Exactly(0),
	}
	f.addName(c)
	f.AddPlace(c)

	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		unconfirmed, err := deploy.PurgeCache(ctx, cl, f.name)
		if err != nil {
			return err
		}

		for _, node := range unconfirmed {
			fmt.Fprintf(a.Err, "Warning: node %s has not answered yet; it purges its cache as soon "+
				"as it is reached.\n", node)
		}
		if f.asJSON {
			return shell.WriteJSON(a.Out, struct {
				Worker  string   `json:"worker"`
				Without []string `json:"without"`
			}{f.name, orEmpty(unconfirmed)})
		}
		_, err = fmt.Fprintf(a.Out, "Purged the cache of %s.\n", f.name)
		return err
	}
	return c
}
