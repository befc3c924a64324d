package cmd

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/transport/client"
)

// addStoreCommands adds d1, kv and r2, if the program can run Workers.
func (a *app) addStoreCommands(root *cobra.Command) {
	if hook.Workers != nil {
		addGroup(root, "Manage the stores of Workers", hook.Workers.Commands(a.newShell())...)
	}
}

func (a *app) newShell() hook.Shell {
	return hook.Shell{
		Name: a.name, Usagef: usagef, Exactly: exactly, Between: between,
		NewGroup: newCommandGroup, AddFlags: addStoreFlags,
		Out:       func() io.Writer { return a.out },
		Err:       func() io.Writer { return a.err },
		WriteJSON: func(v any) error { return writeJSON(a.out, v) },
		ShowSteps: func(first string) (func(string, ...any), func()) {
			s := a.showSteps(first)
			return s.setText, s.stop
		},
	}
}

func newCommandGroup(use, short string, subcommands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: needCommand}
	c.Example, _, _ = strings.Cut(subcommands[0].Example, "\n")
	c.AddCommand(subcommands...)
	return c
}

func addStoreFlags(c *cobra.Command) *hook.Flags {
	var f hook.Flags
	var cluster clientFlags
	cluster.addServers(c)
	c.Flags().DurationVar(&cluster.timeout, "timeout", workerTime,
		"how long each request may take; the whole command may take longer")
	addProjectFlags(c, &f.Project)
	c.Flags().BoolVar(&f.JSON, "json", false, "print JSON")
	local := c.Flags().Bool("local", false,
		"use the node of dev at its default address, even if "+serverEnv+" is set")
	remote := c.Flags().Bool("remote", false,
		"fail unless --server or "+serverEnv+" names the cluster")
	f.Dial = func() (context.Context, *client.Client, func(), error) {
		if err := cluster.applyPlace(c, *local, *remote); err != nil {
			return nil, nil, nil, err
		}
		cl, err := dialServers(c.Context(), cluster.servers,
			client.Options{TLS: cluster.tls, Timeout: cluster.timeout})
		if err != nil {
			return nil, nil, nil, err
		}
		return c.Context(), cl, func() { cl.Close() }, nil
	}
	return &f
}

// applyPlace applies Wrangler's --local and --remote, and checks the flags. A script that seeds
// test data with --local must not reach the cluster that the environment names.
func (f *clientFlags) applyPlace(c *cobra.Command, local, remote bool) error {
	switch named := c.Flags().Changed("server"); {
	case local && remote:
		return usagef(c, "--local excludes --remote")
	case remote && !named && setting(serverEnv) == "":
		return usagef(c, "--remote needs --server or %s", serverEnv)
	case local && !named:
		f.servers = strings.Split(defaultServers, ",")[:1]
		if !c.Flags().Changed("tls") {
			f.tls = ""
		}
	}
	return f.check(c)
}
