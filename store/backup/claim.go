package backup

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// A cluster with Origin.Replaces makes its source stand down. This file has the successor's doubts
// about that, and successors_check.go has the source's.

const (
	// claimTime is how long a source may have gone on backing up since it was declared replaced.
	claimTime = 10 * time.Minute
	// standDownTime is how long a replaced cluster may write after its successor's newest file: that
	// one may be idle for a minute.
	standDownTime = 2 * time.Minute
)

// Activity describes the newest file of a cluster.
type Activity struct {
	Written    time.Time
	Read       time.Time     // when it was the newest
	Every      time.Duration // the writer's interval, if that exceeds a minute
	Replaces   bool          // the cluster makes its source stand down
	IsCopy     bool          // it is an archive, which says nothing about the cluster
	Sealed     bool
	StandsDown bool // all members would heed a successor
}

// Activity describes the newest file.
func (b *Backup) Activity() Activity {
	l := b.head.Log
	return Activity{Written: l.File.time(), Read: b.opened,
		Every: time.Duration(l.Every) * time.Millisecond, Replaces: b.Origin().Replaces,
		IsCopy: l.Copy, Sealed: b.head.key != nil, StandsDown: l.StandsDown}
}

// FindActivity describes the newest file of a cluster, and reads no other.
func FindActivity(ctx context.Context, b bucket.Bucket, c ring.ClusterID) (Activity, error) {
	k, err := openFrom(ctx, files{b, c}, math.MaxUint64)
	if err != nil {
		return Activity{}, err
	} else if k.head == nil {
		return Activity{}, fmt.Errorf("%v has no log file of cluster %v: check the URL", b, c)
	}
	return k.Activity(), nil
}

// Settings returns those of the cluster.
func (b *Backup) Settings() Settings { return b.head.Settings }

// Cluster returns the cluster whose backup b is.
func (b *Backup) Cluster() ring.ClusterID { return b.cluster }

// Claim is what a writer finds before it first says that its cluster replaces another.
type Claim struct {
	// IsStale says that the source has long outlived the declaration, or was running when the
	// restore took it for ended. Then the directory is that of a rehearsal or of a takeover that was
	// called off, and the source has the real data.
	IsStale bool
	// Warning says why the source will not, or may not, stand down.
	Warning string
}

// CheckClaim looks at the source of a cluster that has no file yet.
func (w *Writer) CheckClaim(ctx context.Context, o Origin, now time.Time) (c Claim, _ error) {
	source, err := ring.ParseClusterID(o.Cluster)
	if err != nil || !o.Replaces || w.State().File != "" {
		return c, nil
	}
	k, err := open(ctx, files{w.bucket, source})
	if IsBucketError(err) {
		return c, err
	} else if err != nil || k.head == nil {
		c.Warning = fmt.Sprintf("%v has no readable backup of it, so it may look elsewhere", w.bucket)
		return c, nil
	}

	// A source that has only just returned has no file from that long ago.
	hasOutlived, err := k.wroteBetween(ctx, time.UnixMilli(o.Declared).Add(claimTime/2),
		now.Add(-claimTime/2), 1)
	if err != nil {
		return c, err
	}
	// One file proves nothing: it may have been sent into an outage, and have arrived after that.
	wasRunning, err := k.wroteBetween(ctx, time.UnixMilli(o.QuietFrom), time.UnixMilli(o.QuietTo), 2)
	if err != nil {
		return c, err
	}

	c.IsStale = hasOutlived || wasRunning
	switch keys := KeysOf(w.bucket).IDs(); {
	case wasRunning:
		c.Warning = "it was running when the restore found it silent, as in an old copy of " +
			"the bucket, so that does not count"
	case hasOutlived:
		c.Warning = fmt.Sprintf("it has gone on for more than %v since the restore, so that "+
			"no longer counts", claimTime)
	case len(keys) > 0 && keys[0] != k.head.key.String():
		c.Warning = "it may lack the key " + keys[0] + ", with which this cluster encrypts"
	}
	return c, nil
}

// wroteBetween reports whether the cluster has n files of a period. It fails only if the bucket
// does.
func (b *Backup) wroteBetween(ctx context.Context, from, to time.Time, n uint64) (bool, error) {
	if !from.Before(to) {
		return false, nil
	}

	last, err := b.findListedBy(ctx, to)
	var first entry
	if err == nil && last.Number >= n {
		first, err = b.entry(ctx, b.nameOf(last.Number-n+1))
	}
	if IsBucketError(err) {
		return false, err
	}
	return first.time().After(from), nil
}

// isReplacedBy reports whether b has stood down for a successor, as far as their files tell.
func (b *Backup) isReplacedBy(ctx context.Context, next *Backup) (bool, error) {
	if next.head.Log.Copy {
		return false, nil
	}

	o := next.Origin()
	if !o.Replaces {
		claim, err := next.readClaim(ctx)
		if claim == nil {
			return false, err
		}
		o = *claim.Claim
	}
	return b.yieldsTo(ctx, next.files, o, next.head.Log.File.time())
}

// yieldsTo is isReplacedBy, given the successor's claim and the time of its newest file.
func (b *Backup) yieldsTo(ctx context.Context, next files, claim Origin,
	written time.Time) (bool, error) {
	switch newest := b.head.Log.File; {
	case newest.name().compareAge(claim.Saw) <= 0:
		return true, nil
	case newest.time().Sub(written) >= standDownTime:
		return false, nil
	}
	return next.isConfirmed(ctx)
}
