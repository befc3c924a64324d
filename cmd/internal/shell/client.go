package shell

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// DefaultServers are the --listen addresses of the nodes that `up` starts.
const DefaultServers = "127.0.0.1:7420,127.0.0.1:7430,127.0.0.1:7440"

// KnownServers returns the servers for a command without --server.
func KnownServers() []string {
	all := strings.Split(cmp.Or(Setting(ServerEnv), DefaultServers), ",")
	for i, s := range all {
		all[i] = strings.TrimSpace(s)
	}
	return all
}

// DialTimeout bounds the search for a node that answers. If there is no cluster, the command fails
// long before --timeout.
const DialTimeout = 5 * time.Second

// ClientFlags are the flags of every command that talks to a cluster.
type ClientFlags struct {
	Servers []string
	TLS     string // directory; empty: nothing is encrypted
	Timeout time.Duration
	Saved   Saved

	command *cobra.Command
	login   *Login // of the first connection

	place *Place // nil without AddPlace
}

func (f *ClientFlags) Add(c *cobra.Command) {
	f.AddServers(c)
	c.Flags().DurationVar(&f.Timeout, "timeout", 30*time.Second, "time limit for the command")
}

// AddForEach is add for a command that sends many requests.
func (f *ClientFlags) AddForEach(c *cobra.Command) {
	f.Add(c)
	c.Flag("timeout").Usage = "how long each request may take; the whole command may take longer"
}

// AddServers adds the flags that select a cluster.
func (f *ClientFlags) AddServers(c *cobra.Command) {
	f.command = c
	f.AddAddresses(c)
	c.Flags().String("context", "",
		"`name` of a saved login, instead of --server and --tls (default: this directory's login)")
}

// AddAddresses is AddServers for a process that never uses a login.
func (f *ClientFlags) AddAddresses(c *cobra.Command) {
	c.Flags().StringSliceVar(
		&f.Servers, "server", KnownServers(),
		"--listen `addresses` of one or more nodes; RINGFENCE_SERVER sets the default",
	)
	AddTLS(c, &f.TLS)
}

// AddTLS adds --tls.
func AddTLS(c *cobra.Command, dir *string) {
	c.Flags().StringVar(
		dir, "tls", Setting(TLSEnv),
		"`directory` from cert issue or cert init, to encrypt all connections; "+TLSEnv+
			" sets the default",
	)
}

// Check returns an error for values that would fail later, or never end.
func (f *ClientFlags) Check(c *cobra.Command) error {
	if f.Timeout <= 0 {
		return Usagef(c, "--timeout %v: want a duration above 0, such as 10s", f.Timeout)
	}
	return f.CheckServers(c)
}

func (f *ClientFlags) CheckServers(c *cobra.Command) error {
	return CheckAddrs(c, "--server", f.Servers)
}

// CheckAddrs returns a usage error unless a flag has addresses of the form HOST:PORT.
func CheckAddrs(c *cobra.Command, flag string, addrs []string) error {
	if len(addrs) == 0 {
		return Usagef(c, "%s: want at least one HOST:PORT", flag)
	}
	for _, s := range addrs {
		host, port, err := net.SplitHostPort(s)
		if n, notNumber := strconv.Atoi(port); err != nil || host == "" || notNumber != nil ||
			n < 1 || n > 65535 {
			return Usagef(c, "%s %q: want HOST:PORT, such as 127.0.0.1:7420", flag, s)
		}
	}
	return nil
}

// Dial connects to the cluster. The returned context ends with --timeout; done closes the client.
func (f *ClientFlags) Dial(
	c *cobra.Command, opts client.Options,
) (ctx context.Context, cl *client.Client, done func(), err error) {
	if err := f.Check(c); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(c.Context(), f.Timeout)
	cl, err = f.Connect(ctx, opts)
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	return ctx, cl, func() { cl.Close(); cancel() }, nil
}

// Connect connects to the cluster of the flags or of the user's login, and sets Servers and TLS to
// what it has used.
func (f *ClientFlags) Connect(ctx context.Context, opts client.Options) (*client.Client, error) {
	c := cmp.Or(f.command, new(cobra.Command))
	if f.place != nil && f.login == nil {
		if err := f.ApplyPlace(c, *f.place); err != nil {
			return nil, err
		}
	}

	l := Login{Servers: f.Servers, TLS: f.TLS}
	if f.login != nil {
		l = *f.login
	} else if f.command != nil {
		var err error
		if l, err = FindLogin(c, l, f.Saved); err != nil {
			return nil, err
		}
	}
	f.Servers = l.Servers
	f.TLS = l.TLS
	opts.TLS = l.TLS
	opts.Token = l.Token
	cl, err := DialServers(ctx, f.Servers, opts)
	switch {
	case err != nil && l.Token != "":
		return nil, fmt.Errorf("%s: %w", cli.OnLine(l.source), err)
	case err != nil:
		return nil, fmt.Errorf("%w%s", err, adviseContext(c))
	case f.login == nil:
		l.announce(c, cl)
		if f.place != nil {
			f.place.announce(c, l)
		}
	}
	f.login = &l
	return cl, nil
}

// FindToken returns the token with which Connect has logged in, or "".
func (f *ClientFlags) FindToken() string {
	if f.login == nil {
		return ""
	}
	return f.login.Token
}

// DialServers connects to a cluster within DialTimeout.
func DialServers(ctx context.Context, servers []string,
	opts client.Options) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	cl, err := client.Dial(ctx, servers, &opts)
	if refusal, ok := errors.AsType[*transport.Refused](err); ok && opts.Token != "" {
		return nil, fmt.Errorf("cannot log in at %s: %w", strings.Join(servers, ","), refusal)
	} else if ok && refusal.Code == transport.CodeUntrusted && opts.TLS == "" {
		return nil, fmt.Errorf("cannot connect to the cluster at %s: %w",
			strings.Join(servers, ","), refusal)
	} else if err != nil && opts.Token != "" {
		return nil, fmt.Errorf("cannot connect to the cluster; check that its node runs, and that "+
			"the firewall lets this machine reach it:\n%w", err)
	} else if err != nil {
		return nil, fmt.Errorf("cannot connect to the cluster; "+
			"set --server to the --listen addresses of running nodes, all of one cluster:\n%w", err)
	}
	return cl, nil
}

// StatusFrom asks the servers for the cluster's status.
func StatusFrom(ctx context.Context, cl *client.Client, servers []string) (ops.Status, error) {
	s, err := ops.At(cl, servers...).Status(ctx)
	if err != nil {
		return ops.Status{}, err
	}
	return *s, nil
}

// AnyCertificate returns a client for probes and metrics, which need no secret. It does not check
// the certificate of --http-tls: that has a name for browsers, not the address that commands use.
func AnyCertificate() *http.Client {
	return &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment,
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
}

// CompleteTime is how long Tab waits for a cluster.
const CompleteTime = time.Second
