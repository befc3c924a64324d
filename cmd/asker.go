package cmd

import (
	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// asker sends operators' requests to a cluster. --timeout applies to each request and not to the
// whole command, which may go through millions of objects.
type asker struct {
	*ops.Client
	conn    *client.Client
	servers []string
}

func (f *clientFlags) asker(c *cobra.Command) (*asker, error) {
	if err := f.check(c); err != nil {
		return nil, err
	}
	cl, err := dialServers(c.Context(), f.servers, client.Options{TLS: f.tls})
	if err != nil {
		return nil, err
	}
	return &asker{ops.New(cl, f.servers, f.timeout), cl, f.servers}, nil
}

func (a *asker) Close() { a.conn.Close() }
