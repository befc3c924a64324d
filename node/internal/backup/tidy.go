package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
)

const (
	tidyEvery = 10 * time.Minute
	tidySoon  = 5 * time.Second
	// updateTime is how long a member's keep may be unknown before that is a problem.
	updateTime = time.Hour
)

// keepTidy deletes old files until ctx ends. It does so soon after the start and after an error,
// because a full disk takes no file until then. While errors last, the pauses grow.
func (w *writer) keepTidy(ctx context.Context) {
	began := time.Now()
	for pause := tidySoon; sleep.For(ctx, pause) == nil; {
		if w.tidy(ctx, time.Since(began) > updateTime) != nil {
			signal(w.troubled)
		}
		select {
		case <-w.troubled:
			pause = min(2*pause, tidyEvery)
		case <-time.After(tidyEvery - tidySoon):
			pause = tidySoon
		case <-ctx.Done():
		}
	}
}

func (w *writer) tidy(ctx context.Context, wantAllKeeps bool) error {
	// The last look may be old: a round can be stuck, or --backup-every long.
	answers, n := w.tell(ctx)
	for range n {
		<-answers
	}
	if err := errors.Join(w.updateMemory(ctx), w.lease.Check(ctx)); err != nil {
		return err
	}
	keep, unknown := w.findKeep()
	w.files.SetKeep(keep)
	err := w.files.Tidy(ctx)
	if err == nil && wantAllKeeps {
		err = unknown
	}
	switch {
	case ctx.Err() != nil:
	case err == nil:
		w.service.update(func(st *ops.BackupStatus) { st.Untidy = "" })
	case errors.Is(err, backup.ErrLost), errors.Is(err, backup.ErrGone),
		errors.Is(err, backup.ErrTaken):
		w.failed(err)
	default:
		w.service.update(func(st *ops.BackupStatus) {
			st.Errors++
			if st.Stuck == "" { // a bucket that is down is one problem, not two
				st.Untidy = err.Error()
			}
		})
		w.warn(fmt.Errorf("cannot tidy the backup: %w", err))
	}
	return err
}

// findKeep returns the longest keep of all members; 0 is forever. Otherwise one node that lacks
// the flag would delete the history when it becomes the writer. While a member's keep is unknown,
// it returns 0 and the reason.
func (w *writer) findKeep() (time.Duration, error) {
	all, err := w.memberFacts()
	keep := w.service.cfg.Keep
	for _, f := range all {
		if f.Backup && keep != 0 && (f.Keep == 0 || f.Keep > keep) {
			keep = f.Keep
		}
	}
	if err != nil && keep != 0 {
		return 0, err
	}
	return keep, nil
}

func (w *writer) logPruned(p backup.Pruned) {
	w.log.Info("old files of the backup were deleted", "files", p.Files, "bytes", p.Bytes,
		"before", p.Before)
}
