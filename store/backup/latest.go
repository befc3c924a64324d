package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// ErrUnused means that a bucket has answered, and has nothing that could be a backup.
var ErrUnused = errors.New("there is no backup yet")

// Choice says which of a bucket's clusters a command may take if it is given none.
type Choice struct {
	Left   []ring.ClusterID
	Passed map[ring.ClusterID]string // why each of the others is passed over
}

// Notes tells the operator of the clusters that are passed over.
func (c Choice) Notes() (notes []string) {
	for id, why := range c.Passed {
		notes = append(notes, fmt.Sprintf("cluster %v is passed over %s", id, why))
	}
	slices.Sort(notes)
	return notes
}

// Only returns the ID of the one cluster that is left, or "", for which [Choose] lists them.
func (c Choice) Only() string {
	if len(c.Left) != 1 {
		return ""
	}
	return c.Left[0].String()
}

// FindLatest returns [Choice.Only] of [ChooseLatest].
func FindLatest(ctx context.Context, b bucket.Bucket) (string, error) {
	c, err := ChooseLatest(ctx, b)
	return c.Only(), err
}

// ChooseLatest returns the clusters that may have the latest data. It passes over a restore test,
// and a cluster from whose very last restore point another was restored. The newest files prove
// nothing: they may be those of a test, or of a cluster that was founded empty by mistake.
func ChooseLatest(ctx context.Context, b bucket.Bucket) (Choice, error) {
	ids, err := Clusters(ctx, b)
	if err != nil {
		return Choice{}, err
	} else if len(ids) == 0 {
		return Choice{}, explainUnused(ctx, b)
	}
	all, c, err := passOverTests(ctx, b, ids)
	if err != nil && len(ids) > 1 {
		err = fmt.Errorf("cannot choose a cluster without --cluster: %w", err)
	}
	for _, next := range all {
		source := findSource(all, next)
		if source != nil && !next.Origin().Replaces &&
			next.Origin().Millis == source.head.Log.Last.Millis {
			c.passOver(source.cluster,
				fmt.Sprintf("because %v was restored from its last restore point", next.cluster))
		}
	}
	return c, err
}

// passOverTests opens the clusters, and leaves those that are not known to be restore tests or
// replaced.
func passOverTests(ctx context.Context, b bucket.Bucket,
	ids []ring.ClusterID) (all []*Backup, _ Choice, _ error) {
	for _, id := range ids {
		k, err := Open(ctx, b, id)
		if err != nil {
			return nil, Choice{}, err
		}
		all = append(all, k)
	}
	c := Choice{Left: slices.Clone(ids), Passed: map[ring.ClusterID]string{}}
	for _, k := range all {
		source := findSource(all, k)
		if source == nil {
			continue
		}
		isReplaced, err := source.isReplacedBy(ctx, k)
		if err != nil {
			return nil, Choice{}, err
		} else if isReplaced {
			// Until the successor has a restore point, the source has the only copy of the data.
			if _, err := k.Find(ctx, When{}); err == nil {
				c.passOver(source.cluster, fmt.Sprintf("because %v has replaced it", k.cluster))
			} else if IsBucketError(err) || ctx.Err() != nil {
				return nil, Choice{}, cmp.Or(err, context.Cause(ctx))
			}
			continue
		}
		// A cluster whose files cannot tell stays a candidate.
		if isTest, err := k.isRestoreTest(ctx, source); isTest {
			c.passOver(k.cluster, fmt.Sprintf("as a restore test: it was never resumed, and its "+
				"source %v kept writing", source.cluster))
		} else if IsBucketError(err) || ctx.Err() != nil {
			return nil, Choice{}, cmp.Or(err, context.Cause(ctx))
		}
	}
	return all, c, nil
}

func (c *Choice) passOver(id ring.ClusterID, why string) {
	c.Left = slices.DeleteFunc(c.Left, func(left ring.ClusterID) bool { return left == id })
	c.Passed[id] = why
}

// findSource returns the cluster from which k was restored, or nil.
func findSource(all []*Backup, k *Backup) *Backup {
	for _, source := range all {
		if source.cluster.String() == k.Origin().Cluster {
			return source
		}
	}
	return nil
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
