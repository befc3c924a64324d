package nodecmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/acme"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

func certRekeyCommand(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "rekey",
		Short: "Replace all keys for HTTPS, and revoke the old ones",
		Long: `Replace all keys for HTTPS that --acme has made: that of the account at the CA,
and that of each certificate. The nodes order new certificates, revoke the old
ones, and deactivate the old account.

It needs a node's certificate, so run it as root on a server.`,
		Example: fmt.Sprintf("  sudo %s cert rekey", a.Name),
		Args:    shell.Exactly(0),
	}
	f.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := f.Check(c); err != nil {
			return err
		}
		cl, err := f.Connect(c.Context(), client.Options{Timeout: f.Timeout})
		if err != nil {
			return err
		}
		defer cl.Close()

		replaced := []string{}
		left, err := acme.Rekey(c.Context(), cl, func(name string) {
			replaced = append(replaced, name)
			if !asJSON {
				fmt.Fprintf(a.Out, "%s has a new key.\n", cli.OnLine(name))
			}
		})
		if transport.CodeOf(err) == transport.CodeForbidden {
			return fmt.Errorf("cannot replace the keys: %w; run this as root on a server", err)
		} else if err != nil {
			return fmt.Errorf("cannot replace the keys: %w", err)
		}

		if asJSON {
			err = shell.WriteJSON(a.Out, map[string]any{"replaced": replaced, "left": left})
		} else if len(replaced)+len(left) == 0 {
			fmt.Fprintln(a.Out, "The cluster has no certificate from --acme.")
		}
		return cmp.Or(err, reportRekey(a, len(replaced), left))
	}
	return c
}

// reportRekey tolerates the certificates of names that are no longer served, if others show that
// the nodes have understood.
func reportRekey(a *shell.App, count int, left map[string]string) error {
	failed := count == 0 && len(left) > 0
	for _, name := range slices.Sorted(maps.Keys(left)) {
		failed = failed || left[name] != acme.Unserved
		fmt.Fprintf(a.Err, "warning: %s is not done: %s\n", cli.OnLine(name),
			cli.OnLine(left[name]))
	}

	if failed {
		return fmt.Errorf("cannot replace all keys yet; the nodes keep trying, and `%s doctor` "+
			"says what stops them", a.Name)
	}
	return nil
}
