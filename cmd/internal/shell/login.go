package shell

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/contexts"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
)

// Login is a cluster, with the means to connect to it.
type Login struct {
	Servers    []string
	TLS, Token string
	source     string // where the token is from, for people

	isOfDirectory bool // no flag or variable has chosen it
}

// Saved says which saved logins a command may use when no flag names one.
type Saved int

// From most to least.
const (
	AllSaved  Saved = iota
	NoContext       // only variables, and the files of a server
	NoneSaved
)

// FindLogin returns the login of a command that has the flags of [ClientFlags.AddServers], with
// their values. Flags come first, then variables, then the context of the directory, and then the
// node on this machine.
func FindLogin(c *cobra.Command, l Login, saved Saved) (Login, error) {
	fl := c.Flags()
	isNamed := fl.Changed("server") || Setting(ServerEnv) != ""
	name, _ := fl.GetString("context")
	switch {
	case fl.Changed("context") && fl.Changed("tls"):
		return l, Usagef(c, "--context excludes --tls")
	case fl.Changed("context"):
		found, err := FindContext(name)
		if err != nil {
			return l, Usagef(c, "--context: %v", err)
		}
		return l.with(found.Token, found.Servers, fl.Changed("server"), describeContext(found)), nil
	case fl.Changed("tls") || saved == NoneSaved:
		return l, nil
	}
	if text, isSet := os.LookupEnv(LoginEnv); isSet {
		// An empty one usually comes from a secret that CI lacks.
		t, err := secure.ParseAccessToken(text)
		if strings.TrimSpace(text) == "" {
			return l, Usagef(c, "%s is empty: set it to a token, or unset it", LoginEnv)
		} else if err != nil {
			return l, Usagef(c, "%s: %v", LoginEnv, err)
		}
		return l.with(text, []string{t.Addr}, isNamed, LoginEnv), nil
	}
	if l.TLS == "" && Setting(ServerEnv) == imageServer && slices.Contains(l.Servers, imageServer) {
		l.TLS = findImageTLS()
	}
	if isNamed || l.TLS != "" {
		return l, nil
	}
	if saved == AllSaved {
		all, err := contexts.Read()
		if err != nil {
			return l, err
		}
		if found := all.FindBound(contexts.FindDirectory()); found != nil {
			l = l.with(found.Token, found.Servers, false, describeContext(found))
			l.isOfDirectory = true
			return l, nil
		}
	}
	if local, ok := readServerFile(); ok {
		return local, nil
	}
	return l, nil
}

// FindContext returns the saved context with a name.
func FindContext(name string) (*contexts.Context, error) {
	all, err := contexts.Read()
	if err != nil {
		return nil, err
	}
	return all.Find(name)
}

func describeContext(c *contexts.Context) string { return "the context " + c.Name }

func (l Login) with(token string, servers []string, keepServers bool, source string) Login {
	if keepServers {
		servers = l.Servers
	}
	return Login{Servers: servers, Token: token, source: source}
}

// ServerFile tells the commands of root on a server how to reach its node. `setup` writes it.
const ServerFile = "/etc/ringfence/server.json"

// readServerFile returns the node of this machine, if the user can read its key.
func readServerFile() (Login, bool) {
	var f struct{ Server, TLS string }
	b, err := os.ReadFile(ServerFile)
	if err != nil || json.Unmarshal(b, &f) != nil || f.Server == "" {
		return Login{}, false
	}
	key, err := os.Open(filepath.Join(f.TLS, "tls.key"))
	if err != nil {
		return Login{}, false
	}
	return Login{Servers: []string{f.Server}, TLS: f.TLS}, key.Close() == nil
}

// The image has this value of ServerEnv, and this volume.
const (
	imageServer = "127.0.0.1:7420"
	imageVolume = "/var/lib/ringfence"
)

// findImageTLS returns the certificates of a container that has set itself up, or "". The image
// cannot name them in TLSEnv, because it also runs nodes without TLS.
func findImageTLS() string {
	var settings struct{ Self bool }
	b, err := os.ReadFile(filepath.Join(imageVolume, "setup.json"))
	if err != nil || json.Unmarshal(b, &settings) != nil || !settings.Self {
		return ""
	}
	return filepath.Join(imageVolume, "tls")
}

// ReachesByDefault reports whether a command without flags, in this directory, connects to addr.
func ReachesByDefault(addr string) bool {
	l, err := FindLogin(new(cobra.Command), Login{Servers: KnownServers(), TLS: Setting(TLSEnv)},
		AllSaved)
	return err == nil && l.Token == "" && slices.Contains(l.Servers, addr)
}

// expiryWarning is how long before a token expires its commands warn.
const expiryWarning = 7 * 24 * time.Hour

// announce says which cluster a command is about to change, if no flag has its address.
func (l Login) announce(c *cobra.Command, cl *client.Client) {
	info, ok := cl.DescribeToken()
	if !ok {
		return
	}
	switch right := access.Commands[c.Name()]; {
	case c.Parent() == c.Root() && slices.Contains([]access.Right{access.See, access.Watch,
		access.Find}, right):
	default:
		fmt.Fprintf(c.ErrOrStderr(), "Using %s: %s, as %s/%s.\n", cli.OnLine(l.source),
			cli.OnLine(strings.Join(l.Servers, ",")), info.Role, info.Name)
	}
	if !info.Expires.IsZero() && time.Until(info.Expires) < expiryWarning {
		fmt.Fprintf(c.ErrOrStderr(), "Warning: the token %s expires on %s; replace it with one "+
			"from `token create`.\n", info.Name, FormatDay(info.Expires))
	}
}

// FormatDay returns the time of a token for people.
func FormatDay(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// adviseContext returns a hint for a command that has found no cluster at the default addresses.
func adviseContext(c *cobra.Command) string {
	all, err := contexts.Read()
	switch {
	case err != nil || len(all.Contexts) == 0 || c.Flags().Changed("server"):
		return ""
	case c.Flag("remote") != nil && all.FindBound(contexts.FindDirectory()) != nil:
		return "\nto use the cluster of your login, pass --remote"
	}
	return "\nyou have not logged in from this directory; " + all.Advise()
}

// NoteLocal tells a user with a login that a command has reached this machine in its place.
func NoteLocal(c *cobra.Command, cl *client.Client) {
	if _, isLogin := cl.DescribeToken(); isLogin || NamesCluster(c) || Setting(ServerEnv) != "" {
		return
	}
	if all, err := contexts.Read(); err == nil && all.FindBound(contexts.FindDirectory()) != nil {
		fmt.Fprintln(c.ErrOrStderr(), "Using the local data; for the cluster of your login, pass "+
			"--remote.")
	}
}

// NamesCluster reports whether a flag selects the cluster.
func NamesCluster(c *cobra.Command) bool {
	return c.Flags().Changed("server") || c.Flags().Changed("context")
}

// FindRole returns the role with which Connect has made a client, or "" without TLS.
func (f *ClientFlags) FindRole(cl *client.Client) string {
	if info, ok := cl.DescribeToken(); ok || f.TLS == "" {
		return info.Role
	}
	files, err := secure.Open(f.TLS, nil)
	if err != nil { // the client has just read the files
		return ""
	}
	return files.Identity().Role
}
