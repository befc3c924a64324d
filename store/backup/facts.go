package backup

import (
	"cmp"
	"context"
	"errors"

	"github.com/ringfence/ringfence/store/backup/internal/current"
)

// This file reads what current.Judge needs. Only errors of the bucket are returned: a fact that
// damaged files cannot tell stays false, so their cluster stays a candidate.

func bucketFailure(ctx context.Context, err error) error {
	if IsBucketError(err) || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	return nil
}

// readFacts reads what headers tell. source is nil if the bucket lacks it.
func (b *Backup) readFacts(ctx context.Context, source *Backup) (c current.Cluster, err error) {
	o, newest := b.Origin(), b.Activity()
	c = current.Cluster{ID: b.cluster.String(), Written: newest.Written, Every: newest.Every,
		IsCopy: newest.IsCopy, BeganEmpty: o.Empty, Source: o.Cluster,
		FromRemains: o.Restored && o.Millis == 0}
	if source == nil {
		return c, nil
	}

	c.FromLastPoint = !o.Replaces && o.Millis == source.head.Log.Last.Millis
	c.Replaces, err = source.isReplacedBy(ctx, b)
	return c, err
}

// readLockedFacts is readFacts for a cluster whose newest file cannot be read, as without its key.
func (f files) readLockedFacts(ctx context.Context, all []*Backup) (current.Cluster, error) {
	newest, err := f.findNewest(ctx)
	c := current.Cluster{ID: f.cluster.String(), Written: newest.time()}
	if err != nil {
		return c, err
	}

	claim, err := f.readClaim(ctx)
	if claim == nil {
		return c, err
	}
	c.Source = claim.Claim.Cluster
	if source := findCluster(all, c.Source); source != nil {
		c.Replaces, err = source.yieldsTo(ctx, f, *claim.Claim, c.Written)
	}
	return c, err
}

// readRole adds the facts for which a cluster or its source is passed over.
func (b *Backup) readRole(ctx context.Context, source *Backup, c *current.Cluster) (err error) {
	if c.Replaces {
		return b.readHasPoint(ctx, c)
	}
	c.IsTest, err = b.isRestoreTest(ctx, source)
	return bucketFailure(ctx, err)
}

func (b *Backup) readHasPoint(ctx context.Context, c *current.Cluster) error {
	_, err := b.Find(ctx, When{})
	c.HasPoint = err == nil
	return bucketFailure(ctx, err)
}

// readUse adds the facts that tell a recovery from a rehearsal. They may need many requests.
func (f files) readUse(ctx context.Context, source *Backup, c *current.Cluster) error {
	b, err := Open(ctx, f.bucket, f.cluster)
	if err != nil {
		return bucketFailure(ctx, err)
	}
	if err := b.readHasPoint(ctx, c); err != nil {
		return err
	}

	c.IsHeld, err = b.isHeldSince(ctx, c.Written)
	if !c.IsHeld || source == nil {
		return bucketFailure(ctx, err)
	}
	changed, err := b.changedSince(ctx, source.head.Log.Last.time())
	c.IsUnchanged = !changed && err == nil
	return errors.Join(bucketFailure(ctx, err), b.readRole(ctx, source, c))
}

// findCluster returns the cluster with an ID, or nil.
func findCluster(all []*Backup, id string) *Backup {
	for _, k := range all {
		if k.cluster.String() == id {
			return k
		}
	}
	return nil
}
