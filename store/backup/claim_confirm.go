package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// The files of a rehearsal in a copy of the bucket look like those of a takeover, once somebody
// copies them back. But only a real successor sees what its source writes later. So a claim names
// the source's newest file, and after a newer one it counts only if the successor confirms it.
// URLs and the times of files cannot tell: snapshots keep them, and a chmod changes them.

func confirmationPath(c ring.ClusterID) string { return c.String() + "/claim-confirmed" }

// ErrLapsed means that a source has outlived the claim to replace it.
var ErrLapsed = errors.New("the claim to replace it no longer counts")

// isConfirmed reports whether the cluster has seen a later file of its source, or that has stood
// down.
func (f files) isConfirmed(ctx context.Context) (bool, error) {
	_, err := f.get(ctx, confirmationPath(f.cluster), 0, 1)
	if errors.Is(err, errMissing) {
		return false, nil
	}
	return err == nil, err
}

// awaitsConfirmation reports whether a cluster has a claim against b that it may yet confirm. written
// is the time of that cluster's newest file. The wait ends once b has continued for standDownTime, or
// the files of a rehearsal would cast doubt on it for ever.
func (b *Backup) awaitsConfirmation(ctx context.Context, next files,
	written time.Time) (bool, error) {
	since := b.head.Log.File.time().Add(-standDownTime)
	if !written.After(since) {
		return false, nil
	}
	claim, err := next.readClaim(ctx)
	if claim == nil {
		return false, err
	}

	continued, err := b.hasContinued(ctx, claim.Claim.Saw, since)
	return err == nil && !continued, err
}

// findNewestOfSource returns the last file of an origin's source, or zero if the bucket has none.
func (w *Writer) findNewestOfSource(ctx context.Context, o *Origin) (Name, error) {
	source, err := ring.ParseClusterID(o.Cluster)
	if err != nil {
		return Name{}, nil
	}

	newest, err := files{w.bucket, source}.findNewest(ctx)
	return newest.name(), err
}

// ConfirmClaim confirms that this cluster replaces its source, if that has written since the claim.
// done says that no further call is needed.
func (w *Writer) ConfirmClaim(ctx context.Context) (done bool, _ error) {
	w.mu.Lock()
	head := w.head
	w.mu.Unlock()
	// An earlier writer's file may lack the claim: see recallClaim.
	if head == nil || head.Log.File.Token != w.cfg.Token || head.Log.Origin == nil {
		return false, nil
	}
	o := *head.Log.Origin
	source, err := ring.ParseClusterID(o.Cluster)
	if err != nil || !o.Replaces {
		return o != Origin{}, nil
	}

	// Of the files from long before the newest, one may have been sent into an outage.
	var newest entry
	old := 0
	err = files{w.bucket, source}.walkBack(ctx, func(e entry) bool {
		switch {
		case e.name().compareAge(o.Saw) <= 0:
			return false
		case newest.Number == 0:
			newest = e
		case newest.time().Sub(e.time()) > claimTime:
			old++
		}
		return old < 2
	})
	if err != nil || newest.Number == 0 {
		return false, err
	}

	if done, err := w.isConfirmed(ctx); done || err != nil {
		return done, err
	} else if old == 2 {
		return true, fmt.Errorf("cluster %v has continued until %s, for over %v: %w", source,
			newest.time().Format(time.RFC3339), claimTime, ErrLapsed)
	}
	err = Confirm(ctx, w.bucket, w.cluster)
	return err == nil, err
}

// Confirm makes the claim of a successor count, whatever its source has written since.
func Confirm(ctx context.Context, b bucket.Bucket, successor ring.ClusterID) error {
	return files{b, successor}.put(ctx, confirmationPath(successor),
		[]byte("This cluster replaces the one from which it was restored.\n"))
}
