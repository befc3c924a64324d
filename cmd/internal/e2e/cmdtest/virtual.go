package cmdtest

import (
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
)

// NewAsker returns what a command asks with in a cluster in virtual time.
func NewAsker(c *nodetest.Cluster) *shell.Asker {
	cl := &shell.Asker{Conn: c.Client()}
	for i := range c.Len() {
		cl.Servers = append(cl.Servers, c.Node(i).Addr())
	}
	return cl
}
