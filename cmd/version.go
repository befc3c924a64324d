package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
)

func versionCommand(a *shell.App) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "version", Short: "Print the version of this binary",
		Args: shell.Exactly(0)}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(*cobra.Command, []string) error {
		if asJSON {
			return shell.WriteJSON(a.Out, shell.ThisVersion())
		}
		return printVersion(a)
	}
	return c
}

// addVersionFlag adds --version. Cobra's own flag also takes -v and ignores arguments, so
// `-v status` would print the version and succeed.
func addVersionFlag(a *shell.App, root *cobra.Command) {
	wanted := root.Flags().Bool("version", false, "print the version")
	root.RunE = func(c *cobra.Command, args []string) error {
		if *wanted && len(args) == 0 {
			return printVersion(a)
		}
		return shell.NeedCommand(c, args)
	}
}

func printVersion(a *shell.App) error {
	v := shell.ThisVersion()
	_, err := fmt.Fprintf(a.Out, "ringfence %s%s %s %s%s\n", v.Version, v.CommitText(), v.Go,
		v.Platform, v.ModuleText())
	return err
}
