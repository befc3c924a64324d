package nodetest

import (
	"context"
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

// DialCommand returns a client of its own. Closing it is like killing a command.
func DialCommand(c *Cluster) *client.Client { return c.dial() }

// RestartWithAuthorize restarts all nodes with an Authorize.
func RestartWithAuthorize(c *Cluster, authorize func(context.Context, actor.Access) error) {
	for i, m := range c.members {
		c.Stop(i)
		m.cfg.Authorize = authorize
		c.Restart(i)
	}
}
