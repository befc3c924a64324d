package cmd

import (
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// checkEnvironment runs before every command.
func checkEnvironment(a *shell.App, c *cobra.Command) error {
	// `up` and `dev` have checked the environment of the node that they start with --web-loopback.
	if c.Name() == cobra.ShellCompRequestCmd || c.Flags().Changed("web-loopback") {
		return nil
	}
	if log, err := a.Logger(c); err == nil {
		for _, s := range strays(c, os.Environ()) {
			log.Warn("an environment variable has no effect", "variable", s.Name, "advice", s.Advice)
		}
	}
	// An empty variable usually comes from a template whose value was missing. Taken as absent, it
	// would turn encryption off, or send a command to another cluster.
	for _, v := range [][2]string{{"tls", shell.TLSEnv}, {"server", shell.ServerEnv}} {
		f := c.Flag(v[0])
		used := f != nil && !f.Changed && f.Value.Type() != "bool" && // up has a switch --tls
			(c.Name() != "dev" || c.Flags().Changed("from")) &&
			c.Name() != "login" && !c.Flags().Changed("context") &&
			(c.Name() != "restore" || c.Flags().Changed("pod"))
		if _, given := os.LookupEnv(v[1]); used && given && shell.Setting(v[1]) == "" {
			return shell.Usagef(c, "%s is empty: set it to a value for --%s, or unset it", v[1],
				v[0])
		}
	}
	return nil
}

// strays returns the variables that mean nothing. Its advice prefers the flags of c.
func strays(c *cobra.Command, environ []string) []cli.Stray {
	var flags []string
	var add func(*cobra.Command)
	add = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				flags = append(flags, f.Name)
			}
		})
		for _, sub := range c.Commands() {
			add(sub)
		}
	}
	add(c)
	add(c.Root())
	return cli.Strays(environ,
		[]string{shell.ServerEnv, shell.TLSEnv, shell.TokenEnv, shell.LoginEnv,
			shell.StopDelayEnv, shell.InsecureEnv},
		[]string{local.ParentEnv, shell.NameEnv, shell.EmailPasswordEnv, "RINGFENCE_FAULT",
			"RINGFENCE_NODE"}, flags)
}
