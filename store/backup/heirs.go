package backup

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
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
	// ListTime, if not 0, bounds the first request of a look. One that was sent into an outage may
	// hang for long after it.
	ListTime time.Duration

	unrelated map[ring.ClusterID]bool
	unclear   map[ring.ClusterID]int // how many looks have met a cluster without a readable origin
	void      map[ring.ClusterID]voidClaim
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
		l.unclear, l.void = map[ring.ClusterID]int{}, map[ring.ClusterID]voidClaim{}
	}
	all, err := l.listClusters(ctx)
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

		h, failed := l.readHeader(ctx, c)
		if IsBucketError(failed) {
			err = failed // one directory that is forbidden must not hide the others
		}
		if h == nil || h.Log.Origin == nil || *h.Log.Origin == (Origin{}) {
			l.unclear[c]++
			continue
		}

		delete(l.unclear, c)
		o := *h.Log.Origin
		if o.Cluster != l.Source.String() || h.Log.Copy || l.Wants != nil && !l.Wants(o) {
			l.unrelated[c] = true
			continue
		}
		heirs = append(heirs, Heir{c, o, h.Log.File.time(), h.key != nil})
	}
	return heirs, err
}

func (l *Lookout) listClusters(ctx context.Context) ([]ring.ClusterID, error) {
	if l.ListTime == 0 {
		return Clusters(ctx, l.Bucket)
	}

	ctx, cancel := context.WithTimeout(ctx, l.ListTime)
	defer cancel()
	return Clusters(ctx, l.Bucket)
}

// readHeader returns the newest file of a cluster, or nil. If that needs another key, it tries the
// oldest: an heir may have rotated its key while its source was away.
func (l *Lookout) readHeader(ctx context.Context, c ring.ClusterID) (*header, error) {
	f := files{l.Bucket, c}
	k, err := openFrom(ctx, f, math.MaxUint64)
	if err == nil {
		return k.head, nil
	} else if !errors.Is(err, ErrKey) {
		return nil, err
	}

	all := newChain(f)
	tokens, err := all.numbers(ctx, logsDir(c))
	if len(tokens) == 0 {
		return nil, err
	}
	first := shard.Token(tokens[0])
	thousands, err := all.numbers(ctx, tokenDir(c, first))
	if len(thousands) == 0 {
		return nil, err
	}
	entries, err := all.dir(ctx, Name{first, thousands[0] * perDir})
	if len(entries) == 0 {
		return nil, err
	}
	return all.read(ctx, entries[0].ref)
}
