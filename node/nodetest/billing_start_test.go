package nodetest

import (
	"time"

	"github.com/ringfence/ringfence/transport/gateway"
)

// PowerOff kills the only node and closes the client, so that virtual time passes at no cost.
func (c *Cluster) PowerOff() {
	c.t.Helper()
	c.Kill(0)
	c.client.Close()
	c.waitEnded(0, c.member(0))
}

// PowerOnAt starts the newest build at a time, with a new client.
func (c *Cluster) PowerOnAt(at time.Time) {
	c.t.Helper()
	time.Sleep(time.Until(at))
	c.Restart(0)
	c.client = c.dial()
	c.gateway = gateway.New(c.client)
}
