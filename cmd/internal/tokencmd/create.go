package tokencmd

import (
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/ring/util/duration"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// createFlags are the flags of `token create`.
type createFlags struct {
	shell.ClientFlags
	spec             tokens.Spec
	expires, address string
	asJSON           bool
}

func newCreate(a *shell.App) *cobra.Command {
	var f createFlags
	c := &cobra.Command{
		Use:   "create [NAME] --role ROLE",
		Short: "Create a token, and print it",
		Long: `Create a token, and print it on standard output. It cannot be shown again.

ROLE is one of:
  admin     may do everything
  deployer  deploys and tails the Workers of --worker, and uses their stores
  reader    may see everything except code, secrets and the IDs in paths
  client    calls objects
  node      adds one server with "setup --join", within an hour; needs no NAME`,
		Example: fmt.Sprintf("  %[1]s token create ci --role deployer --worker shop\n"+
			"  %[1]s token create --role node", a.Name),
		Args: shell.Between(0, 1),
	}
	f.Add(c)
	fl := c.Flags()
	fl.StringVar(&f.spec.Role, "role", "", "the token's `role` (required)")
	fl.StringSliceVar(&f.spec.Workers, "worker", nil,
		"`names` of a deployer's Workers; a final * matches any ending")
	fl.BoolVar(&f.spec.ShowIDs, "show-ids", false,
		"let a reader see the IDs in paths, including secret ones such as a reset link's")
	fl.StringVar(&f.expires, "expires", "",
		"`time` until the token expires, such as 12h or 30d, or never (default 90d; for a node 1h)")
	fl.StringVar(&f.address, "address", "",
		"`address` of --listen as the holder reaches it (default: --console-host, or --server)")
	fl.BoolVar(&f.asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := f.checkSpec(c, args); err != nil {
			return err
		}
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		secret, t, err := tokens.Create(ctx, cl, f.Servers, f.spec)
		if err != nil {
			return err
		}
		if f.address != "" {
			secret.Addr = f.address
		}
		if t.Role == tcp.RoleNode || !access.Watch.Allows(t.Role) { // it has no use for Wrangler
			t.API = ""
		}
		if f.asJSON {
			return shell.WriteJSON(a.Out, struct {
				*tokens.Token
				Secret  string `json:"token"`
				Address string `json:"address"`
			}{t, secret.Reveal(), secret.Addr})
		}
		if _, err := fmt.Fprintln(a.Out, secret.Reveal()); err != nil {
			return err
		}
		advise(a, t, secret.Addr)
		return nil
	}
	return c
}

func (f *createFlags) checkSpec(c *cobra.Command, args []string) (err error) {
	s := &f.spec
	s.Name, s.Role = strings.Join(args, ""), strings.ToLower(strings.TrimSpace(s.Role))
	for i, name := range s.Workers {
		s.Workers[i] = strings.TrimSpace(name)
	}
	s.Workers = slices.Compact(slices.Sorted(slices.Values(s.Workers)))
	switch {
	case s.Role == "":
		return shell.Usagef(c, "--role is missing: want one of %s",
			strings.Join(tokens.Roles, ", "))
	case len(args) == 0 && s.Role == tcp.RoleNode:
		s.Name = "node-" + strings.ToLower(rand.Text()[:6])
	case len(args) == 0:
		return shell.Usagef(c, "NAME is missing: it says in logs who holds the token")
	}
	t := tokens.Token{Name: s.Name, Role: s.Role, Workers: s.Workers, ShowIDs: s.ShowIDs}
	if err := t.CheckSpec(); err != nil {
		return shell.Usagef(c, "%v", err)
	}
	if s.Life, err = parseLife(c, f.expires, s.Role); err != nil {
		return err
	}
	if c.Flags().Changed("address") {
		return shell.CheckAddrs(c, "--address", []string{f.address})
	}
	return nil
}

// defaultLife is that of all tokens except a node's.
const defaultLife = 90 * 24 * time.Hour

// parseLife returns 0 for a token that never expires.
func parseLife(c *cobra.Command, text, role string) (time.Duration, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	life, err := duration.Parse(text)
	switch isNode := role == tcp.RoleNode; {
	case !c.Flags().Changed("expires") && isNode:
		return tokens.NodeTime, nil
	case !c.Flags().Changed("expires"):
		return defaultLife, nil
	case isNode && (text == "never" || life > tokens.NodeTime):
		return 0, shell.Usagef(c, "--expires %s: a token with the role node lasts at most 1h", text)
	case text == "never":
		return 0, nil
	case err != nil || life < time.Second:
		return 0, shell.Usagef(c, "--expires %s: want a time such as 12h or 30d, or never",
			cli.Shown(text))
	}
	return life, nil
}

// advise says on standard error what to do with a token, so that $(…) captures only the token.
func advise(a *shell.App, t *tokens.Token, addr string) {
	expiry := "never expires"
	if !t.Expires.IsZero() {
		expiry = "expires on " + shell.FormatDay(t.Expires)
	}
	fmt.Fprintf(a.Err, "The token %s (%s) is for %s, and %s. It cannot be shown again.\n", t.Name,
		t.Role, cli.OnLine(addr), expiry)
	if t.Role == tcp.RoleNode {
		fmt.Fprintf(a.Err, "It gives the cluster's keys to the first server that uses it:\n"+
			"  sudo %s setup --join TOKEN\n", a.Name)
	} else {
		fmt.Fprintf(a.Err, "Use it with `%s login`, as %s in CI, or in the console.\n", a.Name,
			shell.LoginEnv)
	}
	if host, _, _ := net.SplitHostPort(addr); origin.IsLocal(host) {
		fmt.Fprintln(a.Err, "Warning: only this machine reaches that address; for another one, "+
			"create the token with --address HOST:PORT.")
	}
	if t.API != "" {
		fmt.Fprintf(a.Err, "For Wrangler, set:\n  CLOUDFLARE_API_BASE_URL=%s\n"+
			"  CLOUDFLARE_ACCOUNT_ID=%s\n  CLOUDFLARE_API_TOKEN=TOKEN\n"+
			"Warning: without CLOUDFLARE_API_BASE_URL, Wrangler sends its command and this token "+
			"to Cloudflare.\n", cli.OnLine(t.API), strings.Repeat("0", 32))
	}
}

// nameToken returns the ID of a token that the user has given in place of its name. Whoever finds a
// leaked token may know nothing else about it.
func nameToken(given string) string {
	if t, err := secure.ParseAccessToken(given); err == nil {
		return t.ID()
	}
	if strings.HasPrefix(given, secure.AccessTokenPrefix) && len(given) > 63 {
		return secure.AccessTokenPrefix + "…" // a damaged one must not get into an error
	}
	return strings.TrimSpace(given)
}
