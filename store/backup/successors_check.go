package backup

import (
	"context"
	"time"
)

// clockMargin is how far two clocks may differ. It is also the time that a source which has just
// returned has to read a claim, before its new files count against that.
const clockMargin = time.Minute

// Why a claim does not count.
const (
	whyUnconfirmed = "it has not seen its source's later files, so it is a rehearsal from a copy " +
		"of the bucket, or it is not running"
	whyOutlived = "it has stopped writing, and its source has continued"
)

// CheckSuccessor returns why the claim of a successor does not count now, or "". It counts if the
// source has not written since, or if the successor has confirmed it and has not been outlived.
func (l *Lookout) CheckSuccessor(ctx context.Context, h Successor) (why string, _ error) {
	if !l.continued[h.Cluster] {
		continued, err := files{l.Bucket, l.Source}.hasContinued(ctx, h.Origin.Saw, l.AwaySince)
		if err != nil || !continued {
			return "", err
		}
		l.continued[h.Cluster] = true
	}

	isConfirmed, err := files{l.Bucket, h.Cluster}.isConfirmed(ctx)
	if err != nil {
		return "", err
	} else if !isConfirmed {
		return whyUnconfirmed, nil
	}

	// A successor that seemed outlived and writes again is running. Its clock may be behind.
	if written, ok := l.outlived[h.Cluster]; ok && written.Equal(h.Written) {
		return whyOutlived, nil
	} else if ok {
		return "", nil
	}

	isOutlived, err := l.hasOutlived(ctx, h)
	if err != nil || !isOutlived {
		return "", err
	}
	l.outlived[h.Cluster] = h.Written
	return whyOutlived, nil
}

// hasContinued reports whether the cluster has a file after one. Unless until is zero, the files
// since then do not count.
func (f files) hasContinued(ctx context.Context, after Name,
	until time.Time) (continued bool, _ error) {
	err := f.walkBack(ctx, func(e entry) bool {
		if e.name().compareAge(after) <= 0 {
			return false
		}
		continued = until.IsZero() || !e.time().After(until)
		return !continued
	})
	return continued, err
}

// hasOutlived reports whether the source has two files from well after the successor's last. One
// proves nothing: it may have been sent into an outage, and have arrived after that.
func (l *Lookout) hasOutlived(ctx context.Context, h Successor) (bool, error) {
	from, until := h.Written.Add(h.every+clockMargin), time.Now().Add(-clockMargin)
	if !from.Before(until) {
		return false, nil
	}

	later := 0
	err := files{l.Bucket, l.Source}.walkBack(ctx, func(e entry) bool {
		if !e.time().After(from) {
			return false
		}
		if e.time().Before(until) {
			later++
		}
		return later < 2
	})
	return later == 2, err
}
