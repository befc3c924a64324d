package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup"
)

// choiceWait is how long CheckChoice waits. A checkup has only a few seconds.
const choiceWait = time.Second

// CheckChoice brings ops.BackupStatus.Ambiguous, Rivals and Unreplaced up to date, if this node is
// the writer. With a slow bucket it returns before that, and a later Status has the result.
func (b *Service) CheckChoice(ctx context.Context) {
	b.mu.Lock()
	w := b.writer
	b.mu.Unlock()
	if w == nil || !w.sawFiles.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, choiceWait)
	defer cancel()
	done := make(chan struct{})
	select {
	case w.choiceWishes <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// watchChoice finds out whether an unattended restore would take this cluster. Otherwise the
// operator would learn that only on the day of the restore. It also looks for rivals.
func (w *writer) watchChoice(ctx context.Context) {
	var rivalsDue <-chan time.Time
	checkRivals := func() {
		rivalsDue = nil
		if isAlone := w.checkRivals(ctx); !isAlone {
			rivalsDue = time.After(rivalsEvery)
		}
	}

	for choiceDue := time.After(tidySoon); ; {
		done := make(chan struct{})
		select {
		case done = <-w.choiceWishes:
		case <-choiceDue:
		case <-rivalsDue:
			checkRivals()
			continue
		case <-ctx.Done():
			return
		}

		checkRivals()
		if rivalsDue != nil {
			w.checkSource(ctx)
		} else {
			w.service.update(func(st *ops.BackupStatus) { st.Unreplaced = "" })
		}
		// The writer's own requests report a failing bucket.
		if why, err := w.describeChoice(ctx); err == nil {
			w.service.update(func(st *ops.BackupStatus) { st.Ambiguous = why })
		}
		close(done)
		choiceDue = time.After(tidyEvery)
	}
}

// describeChoice says what an unattended restore does in place of taking this cluster, or "".
func (w *writer) describeChoice(ctx context.Context) (string, error) {
	b := w.service.cfg.Bucket
	if all, err := backup.Clusters(ctx, b); len(all) < 2 || !w.sawFiles.Load() {
		return "", err
	}
	switch c, err := backup.ChooseLatest(ctx, b); {
	case backup.IsBucketError(err):
		return "", err
	case err != nil:
		return fmt.Sprintf("would fail: %v", err), nil
	case len(c.Left) != 1:
		return fmt.Sprintf("would fail: %v has backups of the clusters %v, and this one is %v", b,
			c.Left, w.Settings.Cluster), nil
	case c.Left[0] != w.Settings.Cluster:
		return fmt.Sprintf("would take cluster %v from %v: this one is passed over %s", c.Left[0], b,
			c.Passed[w.Settings.Cluster]), nil
	}
	return "", nil
}
