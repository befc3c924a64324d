package shell

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/contexts"
)

// Place has the flags with which a command on data chooses between `dev` and a cluster.
type Place struct {
	Local, Remote bool
	// findsDev makes Local mean the directory's dev at any address. The commands on stores promise
	// the default address.
	findsDev bool
	// deploys makes the login win over a running dev, which deploys by itself.
	deploys bool
}

// AddPlace adds --local and --remote, which Connect applies.
func (f *ClientFlags) AddPlace(c *cobra.Command) {
	f.place = &Place{findsDev: true}
	c.Flags().BoolVar(&f.place.Local, "local", false,
		"use this directory's dev server, or else the default address, even if a login or a "+
			"variable names a cluster")
	c.Flags().BoolVar(&f.place.Remote, "remote", false,
		"use this directory's login; fail unless a login, flag or variable names the cluster")
}

// AddDeployPlace is AddPlace for a command that changes deployments. Connect then also names a
// cluster that it reaches without a token.
func (f *ClientFlags) AddDeployPlace(c *cobra.Command) {
	f.AddPlace(c)
	f.place.deploys = true
}

// announce says where a deployment goes, unless a flag has the address. It may be a forgotten dev.
func (p Place) announce(c *cobra.Command, l Login) {
	if !p.deploys || l.Token != "" || c.Flags().Changed("server") {
		return
	}

	source, addrs := "the cluster on this machine", strings.Join(l.Servers, ",")
	if dev := contexts.FindDev(); slices.Contains(l.Servers, dev) {
		source, addrs = "this directory's dev", dev
	} else if !p.Local && Setting(ServerEnv) != "" {
		source = ServerEnv
	}
	fmt.Fprintf(c.ErrOrStderr(), "Using %s: %s.\n", source, cli.OnLine(addrs))
}

func (p Place) localAddr() string {
	addr, _, _ := strings.Cut(DefaultServers, ",")
	if p.findsDev {
		return cmp.Or(contexts.FindDev(), addr)
	}
	return addr
}

// ApplyPlace selects the cluster. A script that seeds test data with --local must not reach the one
// that the environment names.
func (f *ClientFlags) ApplyPlace(c *cobra.Command, p Place) error {
	if p.Local {
		f.Saved = NoneSaved
	}

	switch named := c.Flags().Changed("server"); {
	case p.Local && p.Remote:
		return Usagef(c, "--local excludes --remote")
	case p.Local && c.Flags().Changed("context"):
		return Usagef(c, "--local excludes --context")
	case p.Remote && !named && Setting(ServerEnv) == "":
		l, err := FindLogin(c, Login{TLS: f.TLS}, f.Saved)
		if err == nil && l.Servers == nil {
			return Usagef(c, "--remote needs --server or %s, or a login from this directory",
				ServerEnv)
		}
		return err
	case p.Local && !named:
		f.Servers = []string{p.localAddr()}
		if !c.Flags().Changed("tls") {
			f.TLS = ""
		}
	case !p.Local && !p.Remote && !p.deploys:
		return f.checkAmbiguous(c, p)
	}
	return nil
}

// checkAmbiguous demands a choice if the directory has both a running dev and a login. Otherwise a
// call that is meant for dev, typed or in a script, would change production.
func (f *ClientFlags) checkAmbiguous(c *cobra.Command, p Place) error {
	l, _ := FindLogin(c, Login{TLS: f.TLS}, AllSaved) // Connect reports an error that matters
	if !l.isOfDirectory {
		return nil
	}
	dev := contexts.FindDev()
	if dev == "" {
		return nil
	}

	local := "--local"
	if dev != p.localAddr() {
		local = "--server " + dev
	}
	return Usagef(c, "cannot choose a cluster: this directory has a running dev and a login; pass "+
		"%s for dev, or --remote for %s", local, cli.OnLine(l.source))
}
