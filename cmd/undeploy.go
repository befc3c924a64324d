package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

func (a *app) undeployCommand() *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:   "undeploy NAME",
		Short: "Remove a Worker with its versions and secrets",
		Long: `Remove the Worker NAME with its versions, secrets and history. This cannot be
rolled back. Its D1, KV, R2 and queue data stays.

The command fails while another Worker binds NAME, or while NAME has classes.
Delete those with a migration first.`,
		Example: fmt.Sprintf("  %s undeploy chat", a.name),
		Args:    exactly(1),
	}
	f.addServers(c)
	c.Flags().DurationVar(&f.timeout, "timeout", workerTime, "time limit for the command")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if args[0] == "" {
			return usagef(c, "NAME is empty")
		}
		ctx, cl, done, err := f.dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		r, err := deploy.Undeploy(ctx, cl, args[0], f.deployment())
		if err != nil {
			return err
		}
		a.warnOfResult(r)
		if f.asJSON {
			return writeJSON(a.out, struct {
				Worker  string   `json:"worker"`
				Number  uint64   `json:"number"`
				Without []string `json:"without"`
			}{r.Worker, r.Table, orEmpty(r.Without)})
		}
		_, err = fmt.Fprintf(a.out, "Removed %s (deployment %d).\n", r.Worker, r.Table)
		return err
	}
	return c
}
