package cmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/transport/client"
)

// defaultServers are the --listen addresses of the nodes that `up` starts.
const defaultServers = "127.0.0.1:7420,127.0.0.1:7430,127.0.0.1:7440"

// knownServers returns the servers for a command without --server.
func knownServers() []string {
	all := strings.Split(cmp.Or(setting(serverEnv), defaultServers), ",")
	for i, s := range all {
		all[i] = strings.TrimSpace(s)
	}
	return all
}

// dialTimeout bounds the search for a node that answers. If there is no cluster, the command fails
// long before --timeout.
const dialTimeout = 5 * time.Second

// clientFlags are the flags of every command that talks to a cluster.
type clientFlags struct {
	servers []string
	tls     string // directory; empty: nothing is encrypted
	timeout time.Duration
}

func (f *clientFlags) add(c *cobra.Command) {
	f.addServers(c)
	c.Flags().DurationVar(&f.timeout, "timeout", 30*time.Second, "time limit for the command")
}

// addForEach is add for a command that sends many requests.
func (f *clientFlags) addForEach(c *cobra.Command) {
	f.add(c)
	c.Flag("timeout").Usage = "how long each request may take; the whole command may take longer"
}

func (f *clientFlags) addServers(c *cobra.Command) {
	c.Flags().StringSliceVar(
		&f.servers, "server", knownServers(),
		"--listen `addresses` of one or more nodes; RINGFENCE_SERVER sets the default",
	)
	addTLS(c, &f.tls)
}

func addTLS(c *cobra.Command, dir *string) {
	c.Flags().StringVar(
		dir, "tls", setting(tlsEnv),
		"`directory` with ca.crt, tls.crt and tls.key, to encrypt all connections; "+tlsEnv+
			" sets the default",
	)
}

// check returns an error for values that would fail later, or never end.
func (f *clientFlags) check(c *cobra.Command) error {
	if f.timeout <= 0 {
		return usagef(c, "--timeout %v: want a duration above 0, such as 10s", f.timeout)
	}
	return f.checkServers(c)
}

func (f *clientFlags) checkServers(c *cobra.Command) error {
	return checkAddrs(c, "--server", f.servers)
}

func checkAddrs(c *cobra.Command, flag string, addrs []string) error {
	if len(addrs) == 0 {
		return usagef(c, "%s: want at least one HOST:PORT", flag)
	}
	for _, s := range addrs {
		host, port, err := net.SplitHostPort(s)
		if n, notNumber := strconv.Atoi(port); err != nil || host == "" || notNumber != nil ||
			n < 1 || n > 65535 {
			return usagef(c, "%s %q: want HOST:PORT, such as 127.0.0.1:7420", flag, s)
		}
	}
	return nil
}

// dial connects to the cluster. The returned context ends with --timeout; done closes the client.
func (f *clientFlags) dial(
	c *cobra.Command, opts client.Options,
) (ctx context.Context, cl *client.Client, done func(), err error) {
	if err := f.check(c); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(c.Context(), f.timeout)
	opts.TLS = f.tls
	cl, err = dialServers(ctx, f.servers, opts)
	if err != nil {
		cancel()
		return nil, nil, nil, err
	}
	return ctx, cl, func() { cl.Close(); cancel() }, nil
}

func dialServers(ctx context.Context, servers []string,
	opts client.Options) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	cl, err := client.Dial(ctx, servers, &opts)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the cluster; "+
			"set --server to the --listen addresses of running nodes, all of one cluster:\n%w", err)
	}
	return cl, nil
}

func writeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
