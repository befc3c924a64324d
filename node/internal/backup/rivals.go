package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup"
)

// rivalsEvery is the time between two looks while the bucket has other clusters.
const rivalsEvery = time.Minute

// checkRivals brings ops.BackupStatus.Rivals up to date. It reports whether the cluster is known to
// be alone in the bucket.
func (w *writer) checkRivals(ctx context.Context) (isAlone bool) {
	b := w.service.cfg.Bucket
	all, err := backup.Clusters(ctx, b)
	var rivals []backup.Rival
	if len(all) > 1 {
		rivals, err = backup.FindRivals(ctx, b, w.Settings.Cluster, all)
	}

	var texts []string
	for _, r := range rivals {
		texts = append(texts, fmt.Sprintf("cluster %v, %s", r.Cluster, r.Relation))
	}
	w.service.update(func(st *ops.BackupStatus) {
		st.RivalsChecked = err == nil
		if err == nil || len(rivals) > 0 { // an error does not show that a rival has stopped
			st.Rivals = strings.Join(texts, "; ")
		}
	})
	return err == nil && len(all) == 1 && all[0] == w.Settings.Cluster
}

// checkSource brings ops.BackupStatus.Unreplaced up to date.
func (w *writer) checkSource(ctx context.Context) {
	source, written, err := backup.FindUnreplaced(ctx, w.service.cfg.Bucket, w.Settings.Cluster)
	if err != nil {
		return // the writer's own requests report a failing bucket
	}

	text := ""
	if !written.IsZero() {
		text = fmt.Sprintf("cluster %v, from which this one was restored, last wrote to the same "+
			"backup at %s", source, written.UTC().Format(time.RFC3339))
	}
	w.service.update(func(st *ops.BackupStatus) { st.Unreplaced = text })
}
