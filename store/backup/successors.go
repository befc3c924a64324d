package backup

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Successor is a cluster that was restored from another, and writes to the same bucket.
type Successor struct {
	Cluster ring.ClusterID
	Origin  Origin
	Written time.Time // of its newest file
	Sealed  bool      // the file with the origin is encrypted with one of the bucket's keys

	every time.Duration // see Activity.Every
}

// Lookout finds the successors of one cluster, again and again. An origin never changes, so it
// reads that of an unrelated cluster only once. One goroutine uses it.
type Lookout struct {
	Bucket bucket.Bucket
	Source ring.ClusterID
	// Wants, if not nil, says which origins of successors matter.
	Wants func(Origin) bool
	// ListTime, if not 0, bounds the first request of a look. One that was sent into an outage may
	// hang for long after it.
	ListTime time.Duration
	// AwaySince, if not zero, is since when the source could not look. It has written its later
	// files without knowing of a claim, so they do not count against one.
	AwaySince time.Time
	// Listed is when the last look began that could list the bucket. FindSuccessors sets it.
	Listed time.Time

	unrelated map[ring.ClusterID]bool
	unclear   map[ring.ClusterID]int       // how many looks have found no readable origin
	continued map[ring.ClusterID]bool      // the source has written since the claim
	outlived  map[ring.ClusterID]time.Time // the Written that the source has outlived
}

// After eagerLooks, only one look in lazyLooks reads a cluster whose origin is unclear. A new one
// soon has a file, but one with another key, or without an origin, may stay unclear forever.
const (
	eagerLooks = 12
	lazyLooks  = 6
)

// FindSuccessors returns the successors that the bucket has now. Archived copies are left out: no
// cluster writes them.
func (l *Lookout) FindSuccessors(ctx context.Context) (successors []Successor, _ error) {
	if l.unrelated == nil {
		l.unrelated = map[ring.ClusterID]bool{l.Source: true}
		l.unclear = map[ring.ClusterID]int{}
		l.continued = map[ring.ClusterID]bool{}
		l.outlived = map[ring.ClusterID]time.Time{}
	}

	began := time.Now()
	all, err := l.listClusters(ctx)
	if err != nil {
		return nil, err
	}
	l.Listed = began

	for _, c := range all {
		if l.unrelated[c] {
			continue
		}
		if n := l.unclear[c]; n >= eagerLooks && n%lazyLooks != 0 {
			l.unclear[c]++
			continue
		}

		h, failed := l.readSuccessor(ctx, c)
		if IsBucketError(failed) {
			err = failed // one directory that is forbidden must not hide the others
		}
		if h.Origin == (Origin{}) {
			l.unclear[c]++
			continue
		}

		delete(l.unclear, c)
		if h.Origin.Cluster != l.Source.String() || l.Wants != nil && !l.Wants(h.Origin) {
			l.unrelated[c] = true
			continue
		}
		successors = append(successors, h)
	}
	return successors, err
}

func (l *Lookout) listClusters(ctx context.Context) ([]ring.ClusterID, error) {
	if l.ListTime == 0 {
		return Clusters(ctx, l.Bucket)
	}

	ctx, cancel := context.WithTimeout(ctx, l.ListTime)
	defer cancel()
	return Clusters(ctx, l.Bucket)
}

// readSuccessor describes a cluster as if it were a successor. Its origin is zero if no file tells
// it. A copy counts as founded empty.
func (l *Lookout) readSuccessor(ctx context.Context, c ring.ClusterID) (Successor, error) {
	f := files{l.Bucket, c}
	k, err := openFrom(ctx, f, math.MaxUint64)
	if errors.Is(err, ErrKey) {
		return readLockedSuccessor(ctx, f)
	} else if err != nil || k.head == nil {
		return Successor{}, err
	} else if k.head.Log.Copy {
		return Successor{Origin: Origin{Empty: true}}, nil
	}

	newest := k.Activity()
	h := successorFrom(k.head, k.Origin(), newest.Written)
	if h.Origin.Cluster == l.Source.String() && !h.Origin.Replaces {
		claim, err := f.readClaim(ctx)
		if err != nil {
			return Successor{}, err
		} else if claim != nil {
			h = successorFrom(claim, *claim.Claim, newest.Written)
		}
	}
	h.every = newest.Every
	return h, nil
}

// readLockedSuccessor is readSuccessor for a cluster whose newest file needs another key. A
// successor may have rotated its key while its source was away.
func readLockedSuccessor(ctx context.Context, f files) (Successor, error) {
	claim, err := f.readClaim(ctx)
	if claim == nil {
		return Successor{}, err
	}

	newest, err := f.findNewest(ctx)
	if newest.Number == 0 {
		return Successor{}, err
	}
	return successorFrom(claim, *claim.Claim, newest.time()), nil
}

// successorFrom takes the file that has the origin, and the time of the cluster's newest log file.
func successorFrom(h *header, o Origin, newest time.Time) Successor {
	return Successor{Cluster: h.Settings.Cluster, Origin: o, Written: newest, Sealed: h.key != nil}
}
