package backup

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
)

// watch judges the claims of successors for one node. A node that starts or returns heeds a claim
// at once, unless its cluster has written since. A node that has been there all along first writes
// a file, and waits until the successor has seen that: see backup.Writer.ConfirmClaim.
type watch struct {
	service *Service
	lookout backup.Lookout

	informed    time.Time // when this node last knew the claims, or started
	isStarting  bool      // it has not known them yet
	listedSince time.Time // since when each look could list the bucket; zero if the last could not

	met map[ring.ClusterID]time.Time // when each claim was first checked
}

// look returns the clusters that claim to replace this one.
func (w *watch) look(ctx context.Context) ([]backup.Successor, error) {
	began := time.Now()
	successors, err := w.lookout.FindSuccessors(ctx)
	if w.lookout.Listed.Before(began) {
		w.listedSince = time.Time{}
	} else if w.listedSince.IsZero() {
		w.listedSince = began
	}

	w.lookout.AwaySince = time.Time{}
	if w.isStarting || time.Since(w.informed) > awayAfter {
		w.lookout.AwaySince = w.informed
	}
	return successors, err
}

// finish takes the error of a look and its checks. After one that passes, a node must still count
// as away, or it would begin its work. One that lasts is about some other cluster's directory.
func (w *watch) finish(err error) {
	if err == nil || !w.listedSince.IsZero() && time.Since(w.listedSince) > awayAfter {
		w.inform(w.lookout.Listed)
	}
}

func (w *watch) inform(at time.Time) {
	w.informed = at
	w.isStarting = false
}

// check reports whether a claim ends this node.
func (w *watch) check(ctx context.Context, h backup.Successor) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()

	why, err := w.lookout.CheckSuccessor(ctx, h)
	if err != nil {
		return false, err
	}
	if _, ok := w.met[h.Cluster]; !ok {
		w.met[h.Cluster] = time.Now()
	}

	if why == "" && w.lookout.AwaySince.IsZero() {
		w.challenge(ctx)
		why, err = w.lookout.CheckSuccessor(ctx, h)
	}
	if why != "" && !w.awaitsConfirmation(h.Cluster) {
		w.service.logIgnored(h.Cluster, why+"; if it has really taken over, stop this cluster, and "+
			"otherwise move the successor's directory out of the backup")
	}
	return why == "" && err == nil, err
}

// challenge stores a file. A cluster that cannot do so is not healthy, and needs no confirmation.
func (w *watch) challenge(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, challengeTime)
	defer cancel()
	_, _ = w.service.Now(ctx)
}

// awaitsConfirmation reports whether a claim is so new that a successor may be about to confirm it.
func (w *watch) awaitsConfirmation(c ring.ClusterID) bool {
	return time.Since(w.met[c]) < confirmTime
}
