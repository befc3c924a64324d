package storecmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// Register adds the commands of the stores to the program.
func Register() { shell.NewStoreCommands = NewCommands }

// NewCommands returns the commands of all stores.
func NewCommands(a *shell.App) []*cobra.Command {
	all := []*cobra.Command{
		// They have Wrangler's names.
		newD1Command(a),
		newKVCommand(a),
		newR2Command(a),
		newQueuesCommand(a),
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
				return fmt.Errorf("%w; start all nodes with --workers", err)
			}
			return err
		}
	}
}

// newCommandGroup returns a command that only has subcommands.
func newCommandGroup(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: shell.NeedCommand}
	c.Example, _, _ = strings.Cut(subcommands[0].Example, "\n")
	c.AddCommand(subcommands...)
	return c
}
