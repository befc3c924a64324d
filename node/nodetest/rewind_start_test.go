package nodetest

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/backup/bucket"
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
