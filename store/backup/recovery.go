package backup

import (
	"cmp"
	"context"
	"sort"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/internal/current"
)

// FindEndedRecovery returns the ID of a cluster that has served instead of one while that was down,
// and has stopped since, or "". It may need many requests.
func FindEndedRecovery(ctx context.Context, b bucket.Bucket, id ring.ClusterID) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()

	own, err := Open(ctx, b, id)
	if err != nil {
		return "", err
	}
	s := survey{bucket: b, own: current.Cluster{ID: id.String()}}
	s.read(ctx)

	for _, c := range s.others {
		k := findCluster(s.opened, c.ID)
		if k == nil || c.Source != s.own.ID || c.IsCopy {
			continue
		}
		served, err := k.servedInsteadOf(ctx, own, c)
		if served {
			return c.ID, nil
		}
		s.failure = cmp.Or(s.failure, err)
	}
	return "", s.failure
}

// servedInsteadOf reports whether c began during an outage of its source, and has changed objects
// without a hold. A test beside a running source has done no such thing, and neither has a held one.
func (f files) servedInsteadOf(ctx context.Context, source *Backup,
	c current.Cluster) (bool, error) {
	oldest, err := f.findOldest(ctx)
	if err != nil {
		return false, err
	}
	if down, err := source.wasDownAt(ctx, oldest.time()); !down {
		return false, err
	}

	b, err := Open(ctx, f.bucket, f.cluster)
	if err != nil {
		return false, err
	}
	if held, err := b.isHeldSince(ctx, c.Written); held || err != nil {
		return false, err
	}
	return b.changedSince(ctx, time.Time{})
}

// wasDownAt reports whether t is between two files that are further apart than an idle cluster's.
func (b *Backup) wasDownAt(ctx context.Context, t time.Time) (bool, error) {
	lowest, failure := b.lowest(ctx)
	if failure != nil {
		return false, failure
	}
	written := func(i int) time.Time {
		e, err := b.entry(ctx, b.nameOf(lowest+uint64(i)))
		failure = cmp.Or(failure, err)
		return e.time()
	}

	count := int(b.head.Log.File.Number-lowest) + 1
	next := sort.Search(count, func(i int) bool { return written(i).After(t) })
	if next == 0 || next == count {
		return false, failure
	}
	pause := written(next).Sub(written(next - 1))
	return failure == nil && pause > current.SilentAfter+b.Activity().Every, failure
}

// FindRestoredAt returns the ID of a cluster that was restored from the restore point which cluster
// and w select, or "". Restore tests do not count. It fails only if the bucket does, and leaves all
// other errors to the restore.
func FindRestoredAt(ctx context.Context, b bucket.Bucket, cluster string, w When) (string, error) {
	id, err := findRestoredAt(ctx, b, cluster, w)
	if IsBucketError(err) {
		return "", err
	}
	return id, nil
}

func findRestoredAt(ctx context.Context, b bucket.Bucket, cluster string, w When) (string, error) {
	source, err := ChooseAt(ctx, b, cluster, w)
	if err != nil {
		return "", err
	}
	p, err := source.Find(ctx, w)
	if err != nil {
		return "", err
	}
	st, err := FindStanding(ctx, b, source.cluster, p.Time, time.Time{})
	if st.Newer == "" {
		return "", err
	}

	ids, err := Clusters(ctx, b)
	for _, id := range ids {
		k, err := Open(ctx, b, id)
		if IsBucketError(err) {
			return "", err
		} else if err != nil {
			continue
		}
		o := k.Origin()
		if cmp.Or(o.DataOf, o.Cluster) == source.cluster.String() && o.Millis == p.Time.UnixMilli() {
			return id.String(), nil
		}
	}
	return "", err
}
