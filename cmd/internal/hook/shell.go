package hook

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/transport/client"
)

// Shell lends the conventions of package cmd to commands that only programs with Workers have.
type Shell struct {
	Name      string           // of the program
	Out, Err  func() io.Writer // both escape control characters
	WriteJSON func(any) error
	Usagef    func(c *cobra.Command, format string, args ...any) error
	Exactly   func(n int) cobra.PositionalArgs
	Between   func(least, most int) cobra.PositionalArgs
	// NewGroup returns a command that only has subcommands.
	NewGroup func(use, short string, subcommands ...*cobra.Command) *cobra.Command
	// ShowSteps shows progress until stop is called.
	ShowSteps func(first string) (set func(format string, args ...any), stop func())
	// AddFlags adds the flags that choose a project and a cluster.
	AddFlags func(*cobra.Command) *Flags
}

// Flags has the values of Shell.AddFlags, once the command runs.
type Flags struct {
	Project Project
	JSON    bool
	// Dial connects to the cluster. The caller must call done.
	Dial func() (ctx context.Context, cl *client.Client, done func(), err error)
}
