package tokencmd

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/contexts"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

// tokenBytes limits the input of login.
const tokenBytes = 8 << 10

// NewLogin returns the command login.
func NewLogin(a *shell.App) *cobra.Command {
	var name string
	var servers []string
	c := &cobra.Command{
		Use:   "login [TOKEN]",
		Short: "Save a token, so that commands in this directory reach its cluster",
		Long: `Check a token and save it as a context. Commands in this directory and below it
then use that cluster; elsewhere, pass --context. d1, kv and r2 need --remote
too, and dev and up never use it.

Without TOKEN, it is read from standard input, which keeps it out of the shell's
history. With --context and no input, this directory gets the token that is saved
under that name.

In CI, set ` + shell.LoginEnv + ` to the token instead.`,
		Example: fmt.Sprintf("  %[1]s login\n  %[1]s login --context staging < token.txt", a.Name),
		Args:    shell.Between(0, 1),
	}
	c.Flags().StringVar(&name, "context", "", "`name` to save it under (default: the cluster's host)")
	c.Flags().StringSliceVar(&servers, "server", nil,
		"--listen `addresses` of one or more nodes (default: the address in the token)")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		all, err := contexts.Read()
		if err != nil {
			return err
		}
		next, err := readContext(a, c, args, all.Get(name))
		if err != nil {
			return err
		}
		if c.Flags().Changed("server") {
			if err := shell.CheckAddrs(c, "--server", servers); err != nil {
				return err
			}
			next.Servers = servers
		}
		cl, err := shell.DialServers(c.Context(), next.Servers, client.Options{Token: next.Token})
		if err != nil {
			return err
		}
		defer cl.Close()
		info, _ := cl.DescribeToken()
		dir := contexts.FindDirectory()
		err = contexts.Update(func(all *contexts.File) {
			next.Holder, next.Name = info.Role+"/"+info.Name, name
			if name == "" {
				host, _, _ := net.SplitHostPort(next.Servers[0])
				next.Name = all.ChooseName(next, dir, host, info.Name+"@"+host,
					info.Name+"@"+next.Servers[0])
			}
			all.Bind(next, dir)
		})
		if err != nil {
			return err
		}
		return writeLogin(a, &next, info, dir, *asJSON)
	}
	return c
}

// readContext returns a context with the token that the user gives, or else that of saved.
func readContext(a *shell.App, c *cobra.Command, args []string,
	saved *contexts.Context) (contexts.Context, error) {
	text := strings.Join(args, "")
	if len(args) == 0 || text == "-" {
		b, err := shell.ReadHidden(a, c, "Token: ", tokenBytes)
		if err != nil {
			return contexts.Context{}, fmt.Errorf("cannot read the token: %w", err)
		}
		if text = string(b); strings.TrimSpace(text) == "" && saved != nil {
			return contexts.Context{Token: saved.Token, Servers: saved.Servers}, nil
		}
	}
	if strings.TrimSpace(text) == "" {
		return contexts.Context{}, shell.Usagef(c, "the token is empty: `setup` and `token "+
			"create` print one")
	}
	t, err := secure.ParseAccessToken(text)
	if err != nil {
		return contexts.Context{}, shell.Usagef(c, "%v", err)
	}
	return contexts.Context{Token: t.Reveal(), Servers: []string{t.Addr}}, nil
}

func writeLogin(a *shell.App, c *contexts.Context, info client.TokenInfo, dir string,
	asJSON bool) error {
	for _, name := range []string{shell.LoginEnv, shell.ServerEnv, shell.TLSEnv} {
		if shell.Setting(name) != "" {
			fmt.Fprintf(a.Err, "Warning: %s is set, and comes before the login; unset it.\n", name)
		}
	}
	if asJSON {
		return shell.WriteJSON(a.Out, map[string]any{"context": c.Name, "servers": c.Servers,
			"name": info.Name, "role": info.Role, "workers": append([]string{}, info.Workers...),
			"directory": dir})
	}
	limits := ""
	if len(info.Workers) > 0 {
		limits = ", for " + strings.Join(info.Workers, ", ")
	}
	if !info.Expires.IsZero() {
		limits += ", until " + shell.FormatDay(info.Expires)
	}
	_, err := fmt.Fprintf(a.Out, "Logged in to %s as %s%s.\nCommands in %s and below use it; "+
		"elsewhere, pass --context %s.\n", cli.OnLine(strings.Join(c.Servers, ",")), c.Holder,
		limits,
		cli.OnLine(dir), cli.OnLine(c.Name))
	return err
}

// NewLogout returns the command logout.
func NewLogout(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "logout",
		Short: "Remove a saved token from this machine",
		Long: `Remove the context of this directory, or that of --context, with its token. The
token itself stays valid: to end it, use "token revoke".`,
		Example: fmt.Sprintf("  %s logout", a.Name),
		Args:    shell.Exactly(0),
	}
	name := c.Flags().String("context", "",
		"`name` of the login to remove (default: this directory's login)")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		all, err := contexts.Read()
		if err != nil {
			return err
		}
		found := all.FindBound(contexts.FindDirectory())
		if c.Flags().Changed("context") {
			found, err = all.Find(*name)
		} else if found == nil {
			err = errors.New("you have not logged in from this directory; " + all.Advise())
		}
		if err != nil {
			return err
		}
		removed := *found
		if err := contexts.Update(func(f *contexts.File) { f.Remove(removed.Name) }); err != nil {
			return err
		}
		if *asJSON {
			return shell.WriteJSON(a.Out, map[string]string{"context": removed.Name})
		}
		_, holder, _ := strings.Cut(removed.Holder, "/")
		_, err = fmt.Fprintf(a.Out, "Removed the context %s. Its token stays valid until `%s "+
			"token revoke %s`.\n", cli.OnLine(removed.Name), a.Name, cli.OnLine(holder))
		return err
	}
	return c
}
