package tokencmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/tcp"
)

// NewToken returns the command token.
func NewToken(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "token",
		Short: "Create, list and revoke the tokens of people, CI and new servers",
		Example: fmt.Sprintf("  %[1]s token create ci --role deployer --worker shop\n"+
			"  %[1]s token revoke ci", a.Name),
		Args: cobra.ArbitraryArgs,
		RunE: shell.NeedCommand,
	}
	c.AddCommand(newCreate(a), newList(a), newRevoke(a))
	return c
}

func newList(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	c := &cobra.Command{
		Use:   "list",
		Short: "List tokens and revoked certificates",
		Long: `List the tokens with their roles, states and creators, and the revoked
certificates. The cluster does not have the tokens themselves, only their hashes.`,
		Example: fmt.Sprintf("  %s token list", a.Name),
		Args:    shell.Exactly(0),
	}
	f.Add(c)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		l, err := tokens.Read(ctx, cl, f.Servers)
		if err != nil {
			return err
		}
		if *asJSON {
			return shell.WriteJSON(a.Out,
				map[string]any{"tokens": addStates(l.Tokens), "revoked_certificates": l.Revoked})
		}
		if len(l.Tokens) == 0 {
			fmt.Fprintln(a.Out, "There are no tokens.")
		} else if err := writeTokens(a.Out, l.Tokens); err != nil {
			return err
		}
		for _, r := range l.Revoked {
			fmt.Fprintf(a.Out, "The certificate %s was revoked on %s.\n", r.Certificate,
				shell.FormatDay(r.Revoked))
		}
		return nil
	}
	return c
}

// listed is a token in JSON.
type listed struct {
	tokens.Token
	State string `json:"state"`
}

func addStates(all []tokens.Token) []listed {
	out := []listed{}
	for _, t := range all {
		out = append(out, listed{t, t.FindState(time.Now())})
	}
	return out
}

func writeTokens(w io.Writer, all []tokens.Token) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NAME\tROLE\tWORKERS\tSTATE\tEXPIRES\tCREATED BY\tID")
	for _, t := range all {
		workers, expires := "-", "never"
		if len(t.Workers) > 0 {
			workers = strings.Join(t.Workers, ",")
		}
		if !t.Expires.IsZero() {
			expires = shell.FormatDay(t.Expires)
		}
		remark := "" // it comes last, because scripts count the columns
		if t.ShowIDs {
			remark = "\t--show-ids"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s%s\n", t.Name, t.Role, workers,
			t.FindState(time.Now()), expires, t.By, t.ID, remark)
	}
	return table.Flush()
}

func newRevoke(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	c := &cobra.Command{
		Use:   "revoke NAME | ROLE/NAME",
		Short: "Revoke a token, or a certificate that was issued by hand",
		Long: `Revoke a token. Within five seconds its connections, tails and console sessions
end on all nodes that reach a majority; the others follow within a minute.

ROLE/NAME also revokes all certificates that "cert issue" has made or will make
for that role and name.

The command lists the tokens that the holder has created, which stay valid.`,
		Example: fmt.Sprintf("  %[1]s token revoke ci\n  %[1]s token revoke admin/ann", a.Name),
		Args:    shell.Exactly(1),
	}
	f.Add(c)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		r, err := tokens.Revoke(ctx, cl, f.Servers, nameToken(args[0]))
		if err != nil {
			return err
		}
		if *asJSON {
			return shell.WriteJSON(a.Out, r)
		}
		return writeRevoked(a.Out, r)
	}
	return c
}

func writeRevoked(w io.Writer, r *tokens.Revoked) error {
	if n := len(r.Tokens); n > 0 {
		fmt.Fprintf(w, "Revoked the token %s (%s).\n", r.Tokens[n-1].Name, r.Tokens[n-1].Role)
	}
	if r.Certificate != "" && !strings.HasPrefix(r.Certificate, tcp.RoleDeployer+"/") {
		fmt.Fprintf(w, "Revoked all certificates of %s that are issued by hand.\n", r.Certificate)
	}
	if len(r.Created) > 0 {
		fmt.Fprintln(w, "\nIts holder has created these tokens, which are not revoked:")
		if err := writeTokens(w, r.Created); err != nil {
			return err
		}
	}
	for _, t := range append(r.Tokens, r.Created...) {
		if !t.Used.IsZero() {
			fmt.Fprintf(w, "\nThe token %s has given the CA's key to a server. Unless you trust "+
				"that server, rotate the CA.\n", t.Name)
		}
	}
	return nil
}
