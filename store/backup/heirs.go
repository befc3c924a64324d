package backup

import (
	"context"
	"math"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// Heir is a cluster that was restored from another, and writes to the same bucket.
type Heir struct {
	Cluster ring.ClusterID
	Origin  Origin
	Written time.Time // of its newest file
	Sealed  bool      // that file is encrypted with one of the bucket's keys
}

// Lookout finds the heirs of one cluster, again and again. An origin never changes, so it reads
// that of an unrelated cluster only once. One goroutine uses it.
type Lookout struct {
	Bucket bucket.Bucket
	Source ring.ClusterID
	// Wants, if not nil, says which origins of heirs matter.
	Wants func(Origin) bool

	unrelated map[ring.ClusterID]bool
	unclear   map[ring.ClusterID]int // how many looks have met a cluster without a readable origin
}

// After eagerLooks, only one look in lazyLooks reads a cluster whose origin is unclear. A new one
// soon has a file, but one with another key or of 0.2.0 may stay unclear forever.
const (
	eagerLooks = 12
	lazyLooks  = 6
)

// FindHeirs returns the heirs that the bucket has now. Archived copies are left out: no cluster
// writes them.
func (l *Lookout) FindHeirs(ctx context.Context) (heirs []Heir, _ error) {
	if l.unrelated == nil {
		l.unrelated = map[ring.ClusterID]bool{l.Source: true}
		l.unclear = map[ring.ClusterID]int{}
	}
	all, err := Clusters(ctx, l.Bucket)
	if err != nil {
		return nil, err
	}

	for _, c := range all {
		if l.unrelated[c] {
			continue
		}
		if n := l.unclear[c]; n >= eagerLooks && n%lazyLooks != 0 {
			l.unclear[c]++
			continue
		}

		k, failed := openFrom(ctx, files{l.Bucket, c}, math.MaxUint64)
		if IsBucketError(failed) {
			err = failed // one directory that is forbidden must not hide the others
		}
		if failed != nil || k.head == nil || k.Origin() == (Origin{}) {
			l.unclear[c]++
			continue
		}

		delete(l.unclear, c)
		o := k.Origin()
		if o.Cluster != l.Source.String() || k.head.Log.Copy || l.Wants != nil && !l.Wants(o) {
			l.unrelated[c] = true
			continue
		}
		heirs = append(heirs, Heir{c, o, k.head.Log.File.time(), k.head.key != nil})
	}
	return heirs, err
}
