package backupcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/ops"
)

// NewBackup returns the command backup.
func NewBackup(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "backup",
		Short: "Manage the continuous backup and its restore points",
		Long: `Manage the continuous backup and its restore points.

Nodes started with --backup URL upload their writes continuously, for
point-in-time recovery. A restore point is the state of all objects at one
instant. Use "restore" to recover a cluster, and "rewind" to recover one object.`,
		Example: fmt.Sprintf("  %[1]s backup now\n  %[1]s backup list /mnt/backup", a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 && strings.Contains(args[0], "/") { // a URL may have a secret
				return shell.Usagef(c, "want list or verify before the URL")
			}
			return shell.NeedCommand(c, args)
		},
	}
	c.AddCommand(backupNowCommand(a), backupListCommand(a), backupVerifyCommand(a))
	c.AddCommand(backupCopyCommand(a), backupPruneCommand(a), backupKeygenCommand(a))
	return c
}

func backupNowCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON, full bool
	c := &cobra.Command{
		Use:   "now",
		Short: "Create a restore point, wait until it is uploaded, and print its name",
		Long: `Create a restore point, wait until it is uploaded, and print its name.

The restore point includes every write that was acknowledged before the command
started. Pass its name to --at of "restore" or "rewind". Like any restore point,
it expires after --backup-keep.

--full uploads all data again, so that this restore point and later ones depend
on no earlier file. Use it if "backup verify" reports damage, or after emptying
the bucket.`,
		Example:           fmt.Sprintf("  before=$(%s backup now --server 10.0.0.1:7420)", a.Name),
		Args:              shell.Exactly(0),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	f.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.Flags().BoolVar(&full, "full", false,
		"upload all data again first; --timeout then defaults to 1h")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		if full && !c.Flags().Changed("timeout") {
			// Only a cluster that answers is worth an hour.
			if _, err := cl.Status(c.Context()); err != nil {
				return err
			}
			cl.Client = ops.New(cl.Conn, f.Servers, time.Hour)
		}
		take, what := cl.Moment, "waiting until the restore point is ready"
		if full {
			take, what = cl.FullMoment, "waiting until all data is stored again"
		}
		stop := a.ShowWaiting(what)
		name, err := take(c.Context())
		stop()
		switch {
		case err != nil:
			return err
		case asJSON:
			return shell.WriteJSON(a.Out, map[string]string{"name": name})
		}
		_, err = fmt.Fprintln(a.Out, name)
		return err
	}
	return c
}
