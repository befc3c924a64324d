package nodetest

import (
	"errors"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport"
)

// restartIfReplaced does what the command node does when it has ended because the cluster has
// replaced it. It reports whether it has started a node.
func (c *Cluster) restartIfReplaced(m *member) bool {
	c.t.Helper()
	select {
	case <-m.done:
	default:
		return false
	}
	if !wasReplaced(m.err) {
		return false
	}

	m.cancel()
	c.runWith(m, m.classes)
	return true
}

func wasReplaced(err error) bool {
	return errors.Is(err, node.ErrRebuild) && transport.CodeOf(err) == transport.CodeNoMember
}
