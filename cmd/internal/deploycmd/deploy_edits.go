package deploycmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// confirmEdits asks before a deployment overwrites what was deployed from the console's editor.
func (f *deployFlags) confirmEdits(ctx context.Context, c *cobra.Command, cl *client.Client,
	u *deploy.Upload) error {
	if f.yes || f.project.Deployed == nil {
		return nil
	}
	lost, err := deploy.ListLostEdits(ctx, cl, f.project.Deployed.Workers[u.Worker], u)
	if transport.CodeOf(err) == transport.CodeForbidden {
		return nil // the deployment is refused too, with a better explanation
	} else if err != nil || len(lost) == 0 {
		return err
	}

	harm := "that would overwrite the console's edits of " + cli.OnLine(strings.Join(lost, ", "))
	return confirm(c, "Deploy "+u.Worker+", although "+harm+"?", "cannot deploy "+u.Worker+": "+harm+
		"; click Download patch there and apply it with `git apply`; pass --yes if your files have "+
		"those edits beside other changes, or to discard them")
}
