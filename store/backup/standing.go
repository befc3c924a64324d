package backup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/internal/current"
)

// surveyTime bounds the reading of one cluster's headers, which must not delay a takeover for long.
const surveyTime = 15 * time.Second

// Standing says whether a cluster is still the current one of its bucket.
type Standing struct {
	Point time.Time // of its newest restore point
	// After SilentAfter without a restore point it is not merely idle, and after EndedAfter not
	// merely restarting.
	SilentAfter, EndedAfter time.Duration

	Newer     string // the ID of a cluster with data that it lacks, or ""
	Reason    string // a sentence that names both
	IsClaimed bool   // Newer may be about to confirm that it replaces the cluster
	IsBehind  bool   // Newer is no experiment beside an idle cluster
	HasEnded  bool   // Newer has replaced it, or has outlived it by EndedAfter
	RanBeside bool   // both have run at the same time without a takeover

	Branch string // the ID of the latest cluster that was restored from it, and has stopped before it
	// Successor is the ID of the last cluster in the line of those that have replaced it, or "".
	Successor string
}

// FindStanding judges a cluster of which the caller has the restore point of a time. alive, if not
// zero, is when the caller last saw it write, which counts even if the cluster's clock is behind.
//
// With an error, it returns what the other files tell: one forbidden directory must hide nothing.
func FindStanding(ctx context.Context, b bucket.Bucket, id ring.ClusterID,
	point, alive time.Time) (Standing, error) {
	s := survey{bucket: b, own: current.Cluster{ID: id.String(), Written: point}}
	s.read(ctx)
	if k := findCluster(s.opened, s.own.ID); k != nil {
		point = k.head.Log.Last.time()
	}

	silence := min(time.Since(s.own.Written), time.Since(alive))
	v := current.Judge(append(s.others, s.own), s.own.ID, silence)
	var unread error
	if v.Newer != "" { // the costly facts make no further cluster a candidate
		unread = s.readUses(ctx)
		v = current.Judge(append(s.others, s.own), s.own.ID, silence)
	}

	st := Standing{Point: point, SilentAfter: current.SilentAfter + s.own.Every,
		EndedAfter: current.EndedAfter + s.own.Every, Newer: v.Newer, RanBeside: v.RanBeside,
		IsClaimed: v.Certainty == current.Claimed, IsBehind: v.Certainty >= current.Likely,
		HasEnded: v.Certainty == current.Declared || v.Certainty == current.Lasting && unread == nil}
	st.Branch = current.LastBranch(s.others, s.own).ID
	st.Successor = current.LastSuccessor(s.others, s.own.ID)

	switch {
	case v.Certainty == current.Declared:
		st.Reason = fmt.Sprintf("cluster %v has been replaced by %s (if that was called off, move "+
			"its directory out of the backup)", id, v.Newer)
	case v.Certainty == current.Claimed:
		st.Reason = fmt.Sprintf("cluster %s has begun to replace cluster %v (both have run at the "+
			"same time, so each may lack writes of the other)", v.Newer, id)
	case v.Newer != "":
		st.Reason = fmt.Sprintf("cluster %s has newer data than cluster %v, which has written nothing "+
			"since %s", v.Newer, id, s.own.Written.UTC().Format(time.RFC3339))
	}
	if v.RanBeside {
		st.Reason += " (both have run at the same time, so the former may be a test, and lack writes " +
			"of the latter)"
	} else if v.Certainty == current.Possible {
		st.Reason += " (the former may be a test, and the latter merely idle)"
	}
	return st, cmp.Or(s.failure, unread)
}

// survey collects the facts for the verdict on one cluster.
type survey struct {
	bucket  bucket.Bucket
	opened  []*Backup // only their newest files
	own     current.Cluster
	others  []current.Cluster
	failure error // the first
}

// try runs one step within surveyTime, and reports whether the bucket has answered.
func (s *survey) try(ctx context.Context, step func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()

	err := bucketFailure(ctx, step(ctx))
	s.failure = cmp.Or(s.failure, err)
	return err == nil
}

func (s *survey) read(ctx context.Context) {
	var listed, answered []ring.ClusterID
	s.try(ctx, func(ctx context.Context) (err error) {
		listed, err = Clusters(ctx, s.bucket)
		return err
	})

	for _, id := range listed {
		if s.try(ctx, func(ctx context.Context) error { return s.open(ctx, id) }) {
			answered = append(answered, id)
		} else if id.String() == s.own.ID {
			return // it would look silent
		}
	}
	for _, id := range answered {
		s.try(ctx, func(ctx context.Context) error { return s.add(ctx, id) })
	}
}

func (s *survey) open(ctx context.Context, id ring.ClusterID) error {
	k, err := openFrom(ctx, files{s.bucket, id}, math.MaxUint64)
	if err == nil && k.head != nil {
		s.opened = append(s.opened, k)
	}
	return err
}

func (s *survey) add(ctx context.Context, id ring.ClusterID) (err error) {
	f := files{s.bucket, id}
	var c current.Cluster
	if k := findCluster(s.opened, id.String()); k != nil {
		c, err = k.readFacts(ctx, findCluster(s.opened, k.Origin().Cluster))
	} else {
		c, err = f.readLockedFacts(ctx, s.opened)
	}

	if c.ID == s.own.ID {
		if c.Written.Before(s.own.Written) { // its files may have been moved away
			c.Written = s.own.Written
		}
		s.own = c
		return err
	}

	if err == nil && c.Written.After(s.own.Written) {
		var oldest entry
		oldest, err = f.findOldest(ctx)
		c.Began = oldest.time()
	}

	own := findCluster(s.opened, s.own.ID)
	if err == nil && own != nil && c.Source == s.own.ID && !c.Replaces && !c.IsCopy {
		c.MayReplace, err = own.awaitsConfirmation(ctx, f, c.Written)
	}
	s.others = append(s.others, c)
	return err
}

// readUses completes the facts of the restored clusters that may have newer data.
func (s *survey) readUses(ctx context.Context) (failure error) {
	for i := range s.others {
		c := &s.others[i]
		k := findCluster(s.opened, c.ID)
		isLater := c.Written.After(s.own.Written) || c.Source == s.own.ID && c.FromLastPoint
		if k != nil && isLater && c.Source != "" && !c.Replaces {
			failure = cmp.Or(failure, k.readUse(ctx, findCluster(s.opened, c.Source), c))
		}
	}
	return failure
}
