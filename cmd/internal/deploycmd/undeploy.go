package deploycmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
)

// NewUndeploy returns the command undeploy.
func NewUndeploy(a *shell.App) *cobra.Command {
	var f workerFlags
	var deleteData, yes bool
	c := &cobra.Command{
		Use:   "undeploy NAME",
		Short: "Remove a Worker with its versions and secrets",
		Long: `Remove the Worker NAME with its versions, secrets and history. This cannot be
rolled back, so on a terminal it asks first. Its D1, KV, R2 and queue data stays.
So do the runs of its workflows, but unfinished ones get stuck.

The command fails while another Worker binds NAME, or while NAME has classes.
Delete those with a migration first, or use --delete-data.

--delete-data --yes also deletes its objects, its runs and the stores that were
made for it, but no store that another Worker has bound or that had data before.
Without --yes it lists what would go. If it is interrupted, repeat it. It also
deletes the stores that an earlier undeploy of NAME has left.

A deployer may delete the data only of previews. --preview limits an admin too.`,
		Example: fmt.Sprintf("  %s undeploy chat", a.Name),
		Args:    shell.Exactly(1),
	}
	f.AddServers(c)
	f.AddDeployPlace(c)
	c.Flags().DurationVar(&f.Timeout, "timeout", shell.WorkerTime, "time limit for the command")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	c.Flags().BoolVar(&deleteData, "delete-data", false,
		"also delete its objects, its runs and the stores that were made for it")
	c.Flags().BoolVar(&yes, "yes", false,
		"do not ask; confirm --delete-data, which otherwise only lists")
	f.addPreview(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if args[0] == "" {
			return shell.Usagef(c, "NAME is empty")
		}
		if !yes && !deleteData && shell.CanAsk(c) {
			question := "This deletes its versions, secrets and history forever, and mail for " +
				"its addresses may bounce.\nRemove " + cli.OnLine(args[0]) + "?"
			if err := shell.Confirm(c, question, "nothing was removed"); err != nil {
				return err
			}
		}

		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		if deleteData {
			return undeployWithData(ctx, a, cl, &f, args[0], yes)
		}
		r, err := deploy.Undeploy(ctx, cl, args[0], f.deployment())
		if err != nil {
			return err
		}
		warnOfResult(a, r)
		if f.asJSON {
			return shell.WriteJSON(a.Out, struct {
				Worker  string   `json:"worker"`
				Number  uint64   `json:"number"`
				Without []string `json:"without"`
			}{r.Worker, r.Table, orEmpty(r.Without)})
		}
		_, err = fmt.Fprintf(a.Out, "Removed %s (deployment %d).\n", r.Worker, r.Table)
		return err
	}
	return c
}
