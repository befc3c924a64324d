package backup

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// A rival is another cluster with the same objects that runs at the same time, so alarms fire
// twice. Rivals are only reported. Nothing here may end a node: see Lookout for that.

const (
	// rivalOverlap is how long both must have written. A replaced cluster stands down sooner.
	rivalOverlap = 30 * time.Second
	// rivalSilence is the time without a file after which a cluster has stopped. An idle one writes
	// each minute.
	rivalSilence = 90 * time.Second
)

// Rival is a cluster that still writes, and has the same objects as another.
type Rival struct {
	Cluster  ring.ClusterID
	Relation string // to the other, as in "which this one has replaced"
}

// FindRivals returns the rivals of a cluster among all those of a bucket. With an error, it returns
// those that it could find.
func FindRivals(ctx context.Context, b bucket.Bucket, own ring.ClusterID,
	all []ring.ClusterID) (rivals []Rival, failure error) {
	family := lineage{}
	for _, c := range all {
		m, err := readRelative(ctx, files{b, c})
		failure = cmp.Or(failure, err)
		family[c.String()] = m
	}

	self, ok := family[own.String()]
	if !ok {
		return nil, failure
	}
	for _, c := range all {
		relation := family.relation(own.String(), c.String())
		other := family[c.String()]
		if relation == "" && (other.origin.Cluster != own.String() || other.isCopy) {
			continue
		}

		isRival, err := self.runsBeside(ctx, other)
		if isRival && relation == "" {
			relation = "which was restored while this one was down"
			isRival, err = self.wasDownAtStartOf(ctx, other)
		}
		failure = cmp.Or(failure, err)
		if isRival {
			rivals = append(rivals, Rival{c, relation})
		}
	}
	return rivals, failure
}

// FindUnreplaced returns the cluster from which own was restored, and the time of its newest file,
// if the bucket has that cluster and own does not replace it. Otherwise the time is zero.
func FindUnreplaced(ctx context.Context, b bucket.Bucket,
	own ring.ClusterID) (ring.ClusterID, time.Time, error) {
	self, err := readRelative(ctx, files{b, own})
	source, invalid := ring.ParseClusterID(self.origin.Cluster)
	if err != nil || invalid != nil || self.origin.Replaces {
		return source, time.Time{}, err
	}

	newest, err := files{b, source}.findNewest(ctx)
	if newest.Number == 0 {
		return source, time.Time{}, err
	}
	return source, newest.time(), err
}

// relative is what the bucket tells of a cluster.
type relative struct {
	files
	origin Origin
	every  time.Duration // see Activity.Every
	isCopy bool
	// hasLockedClaim says that it replaces a cluster which has written since, and that the name of
	// that cluster needs another key.
	hasLockedClaim bool
}

// readRelative returns only errors of the bucket.
func readRelative(ctx context.Context, f files) (relative, error) {
	r := relative{files: f}
	k, err := openFrom(ctx, f, math.MaxUint64)
	switch {
	case errors.Is(err, ErrKey):
		claim, err := f.readClaim(ctx)
		if claim != nil {
			r.origin = *claim.Claim
		} else if err == nil {
			r.hasLockedClaim, err = f.isConfirmed(ctx)
		}
		return r, err
	case IsBucketError(err):
		return r, err
	case err == nil && k.head != nil:
		r.origin = k.Origin()
		r.every = k.Activity().Every
		r.isCopy = k.Activity().IsCopy
	}
	return r, nil
}

// lineage has the clusters of a bucket by their IDs.
type lineage map[string]relative

// ancestry returns a cluster, its source, the source of that, and so on.
func (l lineage) ancestry(id string) (ids []string) {
	for ; id != "" && !slices.Contains(ids, id); id = l[id].origin.Cluster {
		ids = append(ids, id)
	}
	return ids
}

// relation says why other must not run beside own, or returns "".
//
// A restore without --replace is no rival of its source: somebody's experiment must not fail the
// checks of production. The restored cluster itself does report its source, and FindRivals
// adds one that began while its source was down.
func (l lineage) relation(own, other string) string {
	ours, theirs := l.ancestry(own), l.ancestry(other)
	// A claim that has lapsed keeps its Declared.
	claims := func(id string) bool { return l[id].origin.Replaces || l[id].origin.Declared != 0 }

	switch {
	case own == other, l[other].isCopy:
	case slices.Contains(ours, other) && claims(own):
		return "which this one has replaced"
	case slices.Contains(ours, other):
		return "from which this one was restored"
	case slices.Contains(theirs, own):
		if slices.ContainsFunc(theirs[:slices.Index(theirs, own)], claims) {
			return "which has taken over from this one"
		}
	case ours[len(ours)-1] == theirs[len(theirs)-1]:
		return "which descends from the same cluster as this one"
	case l[other].hasLockedClaim && len(l) == 2:
		return "which has another backup key and seems to have taken over from this one"
	}
	return ""
}

// runsBeside reports whether other still writes, and neither cluster is a restore test.
func (r relative) runsBeside(ctx context.Context, other relative) (bool, error) {
	if overlaps, err := r.overlaps(ctx, other); !overlaps {
		return false, err
	}

	for _, c := range []relative{r, other} {
		if isTest, err := c.isHeldTest(ctx); isTest || IsBucketError(err) {
			return false, err
		}
	}
	return true, nil
}

// wasDownAtStartOf tells a recovery without --replace from an experiment beside its running source.
func (r relative) wasDownAtStartOf(ctx context.Context, other relative) (bool, error) {
	oldest, err := other.findOldest(ctx)
	if err != nil {
		return false, bucketFailure(ctx, err)
	}
	k, err := Open(ctx, r.bucket, r.cluster)
	if err != nil {
		return false, bucketFailure(ctx, err)
	}
	wasDown, err := k.wasDownAt(ctx, oldest.time())
	return wasDown, bucketFailure(ctx, err)
}

// overlaps reports whether other has been writing for rivalOverlap since r began. One file proves
// nothing: a replaced cluster that returns may write it before it stands down. It needs no key.
func (r relative) overlaps(ctx context.Context, other relative) (overlaps bool, _ error) {
	silence := rivalSilence + max(r.every, other.every)
	isSource := r.origin.Cluster == other.cluster.String()

	var newest time.Time
	oldest := time.Now()
	err := other.walkBack(ctx, func(e entry) bool {
		if oldest.Sub(e.time()) > silence || isSource && e.name().compareAge(r.origin.Saw) <= 0 {
			return false
		}
		oldest = e.time()
		newest = cmp.Or(newest, oldest)
		return newest.Sub(oldest) < rivalOverlap
	})
	if err != nil || newest.Sub(oldest) < rivalOverlap {
		return false, err
	}

	err = r.walkBack(ctx, func(e entry) bool {
		overlaps = !e.time().After(oldest)
		return !overlaps
	})
	return overlaps, err
}

// isHeldTest reports whether r was restored with a hold, replaces nothing, and was never resumed.
func (r relative) isHeldTest(ctx context.Context) (bool, error) {
	if !r.origin.Restored || r.origin.Replaces {
		return false, nil
	}

	k, err := Open(ctx, r.bucket, r.cluster)
	if err != nil {
		return false, err
	}
	return k.isHeldSince(ctx, k.head.Log.Last.time())
}
