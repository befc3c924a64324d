package cmd

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/client"
)

// addStoreCommands adds d1, kv and r2, if the program can run Workers.
func addStoreCommands(a *shell.App, root *cobra.Command) {
	if hook.Workers != nil {
		addGroup(root, "Manage the stores of Workers", hook.Workers.Commands(newShell(a))...)
	}
}

func newShell(a *shell.App) hook.Shell {
	return hook.Shell{
		Name: a.Name, Usagef: shell.Usagef, Exactly: shell.Exactly, Between: shell.Between,
		NewGroup: newCommandGroup, AddFlags: addStoreFlags,
		Out:       func() io.Writer { return a.Out },
		Err:       func() io.Writer { return a.Err },
		WriteJSON: func(v any) error { return shell.WriteJSON(a.Out, v) },
		ShowSteps: func(first string) (func(string, ...any), func()) {
			s := a.ShowSteps(first)
			return s.SetText, s.Stop
		},
	}
}

func newCommandGroup(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: shell.NeedCommand}
	c.Example, _, _ = strings.Cut(subcommands[0].Example, "\n")
	c.AddCommand(subcommands...)
	return c
}

func addStoreFlags(c *cobra.Command) *hook.Flags {
	var f hook.Flags
	var cluster shell.ClientFlags
	cluster.AddServers(c)
	c.Flags().DurationVar(&cluster.Timeout, "timeout", shell.WorkerTime,
		"how long each request may take; the whole command may take longer")
	shell.AddProjectFlags(c, &f.Project)
	c.Flags().BoolVar(&f.JSON, "json", false, "print JSON")
	local := c.Flags().Bool("local", false,
		"use the node of dev at its default address, even if "+shell.ServerEnv+" is set")
	remote := c.Flags().Bool("remote", false,
		"fail unless --server or "+shell.ServerEnv+" names the cluster")
	f.Dial = func() (context.Context, *client.Client, func(), error) {
		if err := applyPlace(c, &cluster, *local, *remote); err != nil {
			return nil, nil, nil, err
		}
		cl, err := shell.DialServers(c.Context(), cluster.Servers,
			client.Options{TLS: cluster.TLS, Timeout: cluster.Timeout})
		if err != nil {
			return nil, nil, nil, err
		}
		return c.Context(), cl, func() { cl.Close() }, nil
	}
	return &f
}

// applyPlace applies Wrangler's --local and --remote, and checks the flags. A script that seeds
// test data with --local must not reach the cluster that the environment names.
func applyPlace(c *cobra.Command, f *shell.ClientFlags, local, remote bool) error {
	switch named := c.Flags().Changed("server"); {
	case local && remote:
		return shell.Usagef(c, "--local excludes --remote")
	case remote && !named && shell.Setting(shell.ServerEnv) == "":
		return shell.Usagef(c, "--remote needs --server or %s", shell.ServerEnv)
	case local && !named:
		f.Servers = strings.Split(shell.DefaultServers, ",")[:1]
		if !c.Flags().Changed("tls") {
			f.TLS = ""
		}
	}
	return f.Check(c)
}
