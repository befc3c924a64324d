package devcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
)

// addFrom adds the flags of a session on the objects of a cluster.
func (o *devOptions) addFrom(c *cobra.Command) {
	c.Flags().StringSliceVar(&o.from.Servers, "from", nil,
		"work on copies of the objects of the cluster at these --listen `addresses`")
	c.Flags().BoolVar(&o.from.Alarms, "alarms", false,
		"with --from: run the alarms, schedules, messages, queues and expiries of the copies")
	c.Flags().StringSliceVar(&o.from.Live, "live", nil,
		"with --from: `classes` or bindings whose calls go to the cluster and modify its real data")
	c.Flags().IntVar(&o.from.CopyLimit, "copy-limit", overlay.DefaultCopyLimit,
		"with --from: maximum `bytes` of a copied object, which is held in memory during the copy")
	c.Flags().StringVar(&o.from.TLS, "tls", shell.Setting(shell.TLSEnv),
		"with --from: `directory` with the certificates for the cluster; "+shell.TLSEnv+
			" sets the default")
	c.Flags().StringVar(&o.context, "context", "",
		"with --from: `name` of a saved login, instead of --tls")
	c.Flags().BoolVar(&o.yes, "yes", false, "with --live: do not ask for confirmation")
}

// session reports whether the node works on the objects of a cluster.
func (o *devOptions) session() bool { return len(o.from.Servers) > 0 }

// nodeDir returns the node's data directory. A session's directory is removed when the session
// ends, so its name must not collide with a directory of the user.
func (o *devOptions) nodeDir() string {
	if o.session() {
		return filepath.Join(o.data, "ringfence-session")
	}
	return filepath.Join(o.data, "node1")
}

func (o *devOptions) fromArgs() (args []string) {
	if o.session() {
		args = append(args, "--from", strings.Join(o.from.Servers, ","))
	}
	if o.session() && o.from.TLS != "" {
		args = append(args, "--from-tls", o.from.TLS)
	}
	if o.context != "" { // other users can read a process's arguments, so not the token itself
		args = append(args, "--from-context", o.context)
	}
	for _, name := range o.from.Live { // the flag takes CSV, and a store's key may have a comma
		args = append(args, "--live", `"`+strings.ReplaceAll(name, `"`, `""`)+`"`)
	}
	if o.from.Alarms {
		args = append(args, "--alarms")
	}
	if o.from.CopyLimit != overlay.DefaultCopyLimit {
		args = append(args, "--copy-limit", strconv.Itoa(o.from.CopyLimit))
	}
	return args
}

// checkFrom checks that the cluster answers and has the live classes, and asks whether their calls
// may go there. It replaces the bindings in --live with their classes or stores.
func (o *devOptions) checkFrom(c *cobra.Command) error {
	if !o.session() {
		if len(o.from.Live) > 0 || o.from.Alarms {
			return shell.Usagef(c, "--live and --alarms need --from")
		}
		for _, name := range []string{"copy-limit", "context", "tls"} {
			if c.Flags().Changed(name) {
				return shell.Usagef(c, "--%s needs --from", name)
			}
		}
		return nil
	}
	if c.Flags().Changed("context") {
		l, err := shell.FindLogin(c, shell.Login{}, shell.NoneSaved)
		if err != nil {
			return err
		}
		o.from.TLS, o.from.Token = "", l.Token
	}
	if o.from.CopyLimit < 1<<20 {
		return shell.Usagef(c, "--copy-limit %d: want at least 1MiB", o.from.CopyLimit)
	}
	for _, class := range o.from.Live {
		if err := hosting.ValidateClass(class); err != nil && !o.project {
			return shell.Usagef(c, "--live: %v", err)
		}
	}
	if err := shell.CheckAddrs(c, "--from", o.from.Servers); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context(), shell.DialTimeout)
	defer cancel()
	dialed, err := client.Dial(ctx, o.from.Servers,
		&client.Options{TLS: o.from.TLS, Token: o.from.Token})
	if err != nil {
		return fmt.Errorf("cannot connect to the cluster; "+
			"set --from to the --listen address of a running node:\n%w", err)
	}
	defer dialed.Close()
	s, err := shell.StatusFrom(ctx, dialed, o.from.Servers)
	if err != nil {
		return err
	}
	for i, name := range o.from.Live {
		if o.from.Live[i], err = o.resolveLive(c.Context(), dialed, name); err != nil {
			return err
		}
		if o.from.Live[i] == "" {
			return fmt.Errorf(
				"--live %s: no node of cluster %s has this class: check its name, or "+
					"deploy it first", name, s.Cluster)
		}
	}
	if len(o.from.Live) == 0 {
		return nil
	}
	fmt.Fprintf(c.ErrOrStderr(), "Warning: calls of %s go to cluster %s at %s. "+
		"They run the code that is deployed there, and their writes are permanent.\n",
		strings.Join(o.from.Live, ", "),
		s.Cluster, strings.Join(o.from.Servers, ","))
	if o.yes {
		return nil
	}
	return shell.Confirm(c, "Continue?", "nothing was started")
}
