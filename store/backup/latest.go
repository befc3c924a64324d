package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/store/backup/bucket"
)

// ErrUnused means that a bucket has answered, and has nothing that could be a backup.
var ErrUnused = errors.New("there is no backup yet")

// FindLatest returns the ID of the cluster that an unattended restore should take. It passes over
// a cluster only if another was restored from its very last restore point. The newest files prove
// nothing: they may be those of a restore test, or of a cluster that was founded empty by mistake.
// If no single cluster is left it returns "", for which [Choose] lists them.
func FindLatest(ctx context.Context, b bucket.Bucket) (string, error) {
	ids, err := Clusters(ctx, b)
	if err != nil {
		return "", err
	} else if len(ids) == 0 {
		return "", explainUnused(ctx, b)
	}
	var all []*Backup
	for _, id := range ids {
		k, err := Open(ctx, b, id)
		if err != nil && len(ids) == 1 {
			return "", err
		} else if err != nil {
			return "", fmt.Errorf("cannot choose a cluster without --cluster: %w", err)
		}
		all = append(all, k)
	}
	var left []string
	for _, k := range all {
		if !slices.ContainsFunc(all, func(next *Backup) bool {
			o := next.Origin()
			return o.Cluster == k.cluster.String() && o.Millis == k.head.Log.Last.Millis
		}) {
			left = append(left, k.cluster.String())
		}
	}
	if len(left) != 1 {
		return "", nil
	}
	return left[0], nil
}

// explainUnused returns ErrUnused, unless the URL may be a level too high or too low.
func explainUnused(ctx context.Context, b bucket.Bucket) error {
	entries, err := files{bucket: b}.list(ctx, "")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Dir && e.Name != "lost+found" {
			return fmt.Errorf("%w; a first install needs an empty place, but this has %.80q",
				ErrNone(ctx, b), e.Name)
		}
	}
	return ErrUnused
}
