package benchcmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/demo"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/client"
)

// NewDemo returns the command demo.
func NewDemo(a *shell.App) *cobra.Command {
	var keep, asJSON bool
	c := &cobra.Command{
		Use:   "demo",
		Short: "Demonstrate fault tolerance on a local cluster",
		Long: `Demonstrate fault tolerance: local nodes are killed, partitioned, added and
removed under load. This takes about half a minute.

Each claim is checked as it is printed. If one does not hold, the command exits
with code 1.`,
		Args: shell.Exactly(0),
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object per claim")
	c.Flags().BoolVar(&keep, "keep", false, "keep the nodes' directory and print its path")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if _, err := a.Logger(c); err != nil {
			return err
		}
		level := a.Level
		if !c.Flags().Changed("log-level") {
			level = "error" // the faults make the nodes warn, as expected
		}
		return demoFailed(demo.Run(c.Context(), demo.Options{
			Out: a.Out, Log: a.Err, JSON: asJSON, Keep: keep, Level: level,
			Dial: func(ctx context.Context, servers []string) (*client.Client, error) {
				return shell.DialServers(ctx, servers, client.Options{})
			},
		}))
	}
	return c
}

// demoFailed keeps only the text of an error. A failed demonstration must exit with code 1, even if
// the cause is a call that may have run.
func demoFailed(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(err.Error())
}
