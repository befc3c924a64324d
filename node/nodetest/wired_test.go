package nodetest

import "github.com/ringfence/ringfence/node/wiring"

// wired returns the running node i as the commands see it.
func (c *Cluster) wired(i int) wiring.Node { return wiring.Of(c.Node(i)) }
