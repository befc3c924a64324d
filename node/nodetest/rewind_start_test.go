package nodetest

import (
	"context"
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/transport/client"
)

// StartWithBucket is StartWithBackup for tests that make the bucket fail.
func StartWithBucket(t *testing.T, n int, b bucket.Bucket, classes ...actor.Class) *Cluster {
	t.Helper()
	c := &Cluster{t: t, classes: classes, bucket: b}
	c.form(n, shards)
	return c
}

// StartWithLease is Start for a kind of lease.
func StartWithLease(t *testing.T, n int, lease string, classes ...actor.Class) *Cluster {
	t.Helper()
	c := &Cluster{t: t, classes: classes, lease: lease}
	c.form(n, shards)
	return c
}

// DialCommand returns a client on a machine of its own. After kill, nothing of it reaches a node.
func DialCommand(c *Cluster) (_ *client.Client, kill func()) {
	shared := c.outside
	defer func() { c.outside = shared }()
	c.outside = c.newHost(fmt.Sprint("10.9.0.", len(c.hosts)))
	return c.dial(), c.outside.PowerOff
}

// RestartWithAuthorize restarts all nodes with an Authorize.
func RestartWithAuthorize(c *Cluster, authorize func(context.Context, actor.Access) error) {
	for i, m := range c.members {
		c.Stop(i)
		m.cfg.Authorize = authorize
		c.Restart(i)
	}
}
