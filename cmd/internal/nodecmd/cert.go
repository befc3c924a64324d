package nodecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/transport/secure"
)

const (
	day           = 24 * time.Hour
	authorityTime = 3650 * day
	certDays      = 365
	mostDays      = 100_000 // a time.Duration holds little more
)

// NewCert returns the command cert.
func NewCert(a *shell.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "cert",
		Short:   "Create a CA and certificates for mutual TLS (mTLS)",
		Example: fmt.Sprintf("  %s cert init shop\n  %s cert issue node n1", a.Name, a.Name),
		Args:    cobra.ArbitraryArgs,
		RunE:    shell.NeedCommand,
	}
	c.AddCommand(certInitCommand(a), certIssueCommand(a), certRekeyCommand(a))
	return c
}

func certInitCommand(a *shell.App) *cobra.Command {
	var dir string
	var renew bool
	c := &cobra.Command{
		Use:   "init CLUSTER",
		Short: "Create a cluster's certificate authority (CA)",
		Long: `Create a cluster's certificate authority (CA): ca.crt and ca.key in the --ca
directory.

That directory is enough for --tls: nodes, gateways and commands then issue and
renew their own certificates. Anyone with ca.key has full access, so give other
people and programs a token, or a certificate from cert issue.

--renew rotates the CA: ca.crt then contains both CAs, and the new one signs new
certificates.`,
		Example: fmt.Sprintf("  %s cert init shop", a.Name),
		Args:    shell.Exactly(1),
	}
	addAuthority(c, &dir)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.Flags().BoolVar(&renew, "renew", false, "add a new CA alongside the existing one")
	c.RunE = func(c *cobra.Command, args []string) error {
		old := filepath.Join(dir, "ca.crt")
		_, err := os.Stat(old)
		switch {
		case err == nil && !renew:
			return fmt.Errorf("%s already exists: pass --renew to add a new authority to it", old)
		case errors.Is(err, fs.ErrNotExist) && renew:
			return fmt.Errorf("cannot renew the authority: %s does not exist", old)
		}
		if err := secure.NewAuthority(dir, args[0], authorityTime); err != nil {
			return err
		}
		if err := ignoreKeys(dir); err != nil {
			return err
		}
		return printDirectory(a, dir, *asJSON)
	}
	return c
}

// ignoreKeys keeps the keys in dir out of git. It keeps the rules of an existing .gitignore.
func ignoreKeys(dir string) error {
	file := filepath.Join(dir, ".gitignore")
	old, err := os.ReadFile(file)
	switch rules := strings.Fields(string(old)); {
	case errors.Is(err, fs.ErrNotExist):
		return os.WriteFile(file, []byte("*\n"), 0o600)
	case err != nil || slices.Contains(rules, "*") || slices.Contains(rules, "*.key"):
		return err
	}
	return os.WriteFile(file, []byte(strings.TrimSuffix(string(old), "\n")+"\n*.key\n"), 0o600)
}

func certIssueCommand(a *shell.App) *cobra.Command {
	var ca, out, cluster string
	var days int
	c := &cobra.Command{
		Use:   "issue ROLE NAME",
		Short: "Issue a certificate, in a directory ready for --tls",
		Long: fmt.Sprintf(`Issue a certificate, in a directory ready for --tls, and print its path.

ROLE is one of %s.
NAME identifies the holder in logs; several nodes may share a certificate.

Reissuing a certificate replaces the files, and preserves their owner and mode.
Running processes reload it within a second.`, strings.Join(secure.Roles, ", ")),
		Example: fmt.Sprintf("  %s cert issue node n1\n  %s cert issue client shop --days 30",
			a.Name, a.Name),
		Args: shell.Exactly(2),
	}
	addAuthority(c, &ca)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	c.Flags().StringVar(&out, "out", "", "`directory` to write (default: ROLE/NAME in --ca)")
	c.Flags().StringVar(&cluster, "cluster", "",
		"cluster `name`, for a CA that was created by another tool")
	c.Flags().IntVar(&days, "days", certDays, "number of days for which the certificate is valid")
	c.RunE = func(c *cobra.Command, args []string) error {
		if days < 1 || days > mostDays {
			return shell.Usagef(c, "--days %d: want at least 1, and at most %d", days, mostDays)
		}
		var id secure.Identity
		id.Role, id.Name = args[0], args[1]
		check := id.CheckPrincipal
		id.Cluster = cluster
		if cluster != "" {
			check = id.Check
		}
		if err := check(); err != nil {
			return shell.Usagef(c, "%v", err)
		}
		if out == "" {
			out = filepath.Join(ca, id.Role, id.Name)
		}
		if err := secure.Issue(ca, out, id, time.Duration(days)*day); err != nil {
			return err
		}
		return printDirectory(a, out, *asJSON)
	}
	return c
}

// printDirectory prints where the certificates are, for $(…) of a shell or for programs.
func printDirectory(a *shell.App, dir string, asJSON bool) error {
	if asJSON {
		return shell.WriteJSON(a.Out, map[string]string{"directory": dir})
	}
	_, err := fmt.Fprintln(a.Out, dir)
	return err
}

func addAuthority(c *cobra.Command, dir *string) {
	c.Flags().StringVar(dir, "ca", "certs", "`directory` of the CA")
}

// issueLocal makes certificates for a local cluster, and returns the directory that its nodes and
// clients share. It reuses an existing authority.
func issueLocal(dir string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, "ca.key")); errors.Is(err, fs.ErrNotExist) {
		if err := secure.NewAuthority(dir, "local", authorityTime); err != nil {
			return "", err
		}
	}
	var id secure.Identity
	id.Role, id.Name = "node", "local"
	out := filepath.Join(dir, "all")
	return out, secure.Issue(dir, out, id, certDays*day)
}
