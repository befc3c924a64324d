package storecmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/hook"
)

// Commands returns the commands of all stores.
func Commands(sh hook.Shell) []*cobra.Command {
	all := []*cobra.Command{
		// They have Wrangler's names.
		newD1Command(sh),
		newKVCommand(sh),
		newR2Command(sh),
	}
	addRemedies(all)
	return all
}

// addRemedies explains the error that any of the commands gets from a cluster without stores.
func addRemedies(commands []*cobra.Command) {
	for _, c := range commands {
		addRemedies(c.Commands())
		run := c.RunE
		c.RunE = func(c *cobra.Command, args []string) error {
			err := run(c, args)
			if errors.Is(err, actor.ErrUnknownClass) {
				return fmt.Errorf("%w; start all nodes with --workers, on 0.3.0 or later", err)
			}
			return err
		}
	}
}
