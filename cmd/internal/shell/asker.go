package shell

import (
	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// Asker sends operators' requests to a cluster. --timeout applies to each request and not to the
// whole command, which may go through millions of objects.
type Asker struct {
	*ops.Client
	Conn    *client.Client
	Servers []string
}

func (f *ClientFlags) Asker(c *cobra.Command) (*Asker, error) {
	if err := f.Check(c); err != nil {
		return nil, err
	}
	cl, err := f.Connect(c.Context(), client.Options{})
	if err != nil {
		return nil, err
	}
	return &Asker{ops.New(cl, f.Servers, f.Timeout), cl, f.Servers}, nil
}

func (a *Asker) Close() { a.Conn.Close() }
