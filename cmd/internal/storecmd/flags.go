package storecmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// target is the project and the cluster that a command's flags name.
type target struct {
	Project hook.Project
	JSON    bool
	// Dial connects to the cluster. The caller must call done.
	Dial func() (ctx context.Context, cl *client.Client, done func(), err error)

	command *cobra.Command
	cluster *shell.ClientFlags
	yes     bool // see addDatabaseTarget
}

// newAsker returns a client for the operators' requests, on a connection from Dial.
func (t *target) newAsker(cl *client.Client) *shell.Asker {
	return &shell.Asker{Client: ops.New(cl, t.cluster.Servers, t.cluster.Timeout), Conn: cl,
		Servers: t.cluster.Servers}
}

// addStoreTarget is addTarget for a command that finds its store in the Wrangler file.
func addStoreTarget(c *cobra.Command) *target {
	t := addTarget(c)
	shell.AddPreviewFlag(c, &t.Project, "use the stores of the preview with this `name`")
	return t
}

func addTarget(c *cobra.Command) *target {
	f := target{command: c}
	var cluster shell.ClientFlags
	cluster.AddServers(c)
	f.cluster = &cluster
	c.Flags().DurationVar(&cluster.Timeout, "timeout", shell.WorkerTime,
		"how long each request may take; the whole command may take longer")
	shell.AddProjectFlags(c, &f.Project)
	c.Flags().BoolVar(&f.JSON, "json", false, "print JSON")
	local := c.Flags().Bool("local", false,
		"use the node of dev at its default address, even if "+shell.ServerEnv+" is set")
	remote := c.Flags().Bool("remote", false,
		"use this directory's login; fail unless a login, flag or variable names the cluster")
	persistTo := c.Flags().String("persist-to", "",
		"for Wrangler scripts: means --local, whatever the `directory`")
	f.Dial = func() (context.Context, *client.Client, func(), error) {
		if *persistTo != "" {
			if *remote {
				return nil, nil, nil, shell.Usagef(c, "--persist-to excludes --remote")
			}
			*local = true
			fmt.Fprintf(c.ErrOrStderr(), "Note: this uses the data of the running dev, and not %s.\n",
				cli.Shown(*persistTo))
		}
		if err := applyPlace(c, &cluster, *local, *remote); err != nil {
			return nil, nil, nil, err
		}
		cl, err := cluster.Connect(c.Context(), client.Options{Timeout: cluster.Timeout})
		if err != nil {
			return nil, nil, nil, err
		}
		if cluster.Saved == shell.NoContext {
			shell.NoteLocal(c, cl)
		}
		return c.Context(), cl, func() { cl.Close() }, nil
	}
	return &f
}

// applyPlace applies Wrangler's --local and --remote, and checks the flags.
func applyPlace(c *cobra.Command, f *shell.ClientFlags, local, remote bool) error {
	if !remote && !strings.Contains(c.CommandPath(), " queues") { // Wrangler has no local ones
		f.Saved = shell.NoContext
	}
	if err := f.ApplyPlace(c, shell.Place{Local: local, Remote: remote}); err != nil {
		return err
	}
	return f.Check(c)
}
