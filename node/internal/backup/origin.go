package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
)

// findOrigin returns how the cluster began, which only its founders know.
func (w *writer) findOrigin() *backup.Origin {
	o := w.Origin
	all, _ := w.memberFacts() // any founder will do
	for _, f := range all {
		if f.Origin != (backup.Origin{}) {
			o = f.Origin
			break
		}
	}
	o.Replaces = o.Replaces && !w.staleClaim.Load()
	return &o
}

// checkClaim decides whether the first file may tell the source to stand down.
func (w *writer) checkClaim(ctx context.Context, files *backup.Writer) error {
	o := w.findOrigin()
	claim, err := files.CheckClaim(ctx, *o, time.Now())
	if claim.IsStale {
		w.staleClaim.Store(true)
	}
	if claim.Warning != "" {
		w.log.Error(sourceMayRun, "source", o.Cluster, "cause", claim.Warning)
	}
	return err
}

const sourceMayRun = "the cluster that this one replaces may keep running; stop one of them " +
	"yourself"

// A source that runs waits for the confirmation of a claim, so a new writer looks often. A source
// that returns later seldom needs one, and a bucket charges for each listing.
const (
	confirmSoon    = time.Second
	confirmSoonFor = 2 * time.Minute
	confirmEvery   = time.Minute
)

// confirmClaim watches the source of a successor, until that writes again.
func (w *writer) confirmClaim(ctx context.Context) {
	for began, pause := time.Now(), confirmSoon; sleep.For(ctx, pause) == nil; {
		// The writer's own requests report a failing bucket.
		done, err := w.files.ConfirmClaim(backup.WithoutRetries(ctx))
		if errors.Is(err, backup.ErrLapsed) {
			w.log.Error(sourceMayRun, "cause", err)
		}
		if done {
			return
		}

		if time.Since(began) > confirmSoonFor {
			pause = confirmEvery
		}
	}
}

// warnOfOthers tells the operator that a backup begins beside those of other clusters. After the
// loss of its disk, a node would otherwise serve an empty cluster as if nothing had happened.
func (w *writer) warnOfOthers(ctx context.Context) {
	b := w.service.cfg.Bucket
	all, _ := backup.Clusters(ctx, b) // the writer's own requests report a failing bucket
	others := slices.DeleteFunc(all, func(c ring.ClusterID) bool { return c == w.Settings.Cluster })
	if len(others) == 0 || w.Origin.Replaces {
		return
	}
	advice := "if this server belongs to a cluster that still runs, restart it with --join and " +
		"an empty --data; if that cluster is lost, stop this one and run restore with --cluster"
	if w.Origin.Restored {
		advice = "if this is a test, give it another --backup"
	} else {
		w.service.update(func(st *ops.BackupStatus) { st.Beside = fmt.Sprint(others) })
	}
	w.log.Warn("this cluster begins its backup beside those of other clusters; "+advice,
		"url", b.String(), "others", others, "origin", w.Origin.String())
}
