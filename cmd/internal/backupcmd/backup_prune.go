package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// pruneReport is what `backup prune` prints.
type pruneReport struct {
	URL      string         `json:"url"`
	DryRun   bool           `json:"dry_run"`
	Clusters []prunedBackup `json:"clusters"`
}

type prunedBackup struct {
	Cluster  string    `json:"cluster"`
	Files    int       `json:"files"` // that were deleted
	Bytes    int64     `json:"bytes"`
	KeptFrom time.Time `json:"kept_from,omitzero"`
	Note     string    `json:"note,omitempty"`
	Error    string    `json:"error,omitempty"`
}

func backupPruneCommand(a *shell.App) *cobra.Command {
	var r backupReader
	var o backup.PruneOptions
	var keep string
	c := &cobra.Command{
		Use:   "prune URL",
		Short: "Delete restore points that are older than --keep",
		Long: `Delete restore points that are older than --keep.

Age is measured from the cluster's newest file. The latest restore point is
always kept, as are all files that the remaining ones depend on. The command
needs no cluster, and is safe to run while one writes to the backup. It does not
ask for confirmation, so try --dry-run first. If the URL has several clusters,
choose one with --cluster.`,
		Example: fmt.Sprintf("  %s backup prune /mnt/backup --keep 30d --dry-run", a.Name),
	}
	r.add(c)
	c.Flags().StringVar(&keep, "keep", "",
		"retention `time` for restore points, such as 30d; 0 deletes nothing (required)")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "count the files without deleting them")
	c.Flags().BoolVar(&o.Copies, "copies", false,
		"also delete old restore points that were archived with backup copy")
	c.RunE = func(c *cobra.Command, args []string) error {
		if keep == "" {
			return shell.Usagef(c,
				"--keep is required: for how long restore points stay, such as 30d")
		} else if err := (*days)(&o.Keep).Set(keep); err != nil {
			return shell.Usagef(c, "--keep: %v", err)
		}
		b, ids, err := r.open(c, args[0])
		if err != nil {
			return err
		} else if r.cluster != "" && len(ids) > 1 {
			return shell.Usagef(c, "--cluster matches %v; give more of the ID", ids)
		} else if len(ids) > 1 {
			return shell.Usagef(c, "cannot prune %s: it has the backups of the clusters %v; choose "+
				"one with --cluster", b, ids)
		}
		if o.Keep > 0 && o.Keep < time.Hour {
			fmt.Fprintf(a.Err, "warning: --keep is only %v; m means minutes\n", o.Keep)
		}
		one, err := pruneBackup(c.Context(), a, b, ids[0], o)
		if err != nil {
			one.Error = err.Error()
			err = fmt.Errorf("cannot prune cluster %v: %w", ids[0], err)
		}
		report := pruneReport{URL: b.String(), DryRun: o.DryRun, Clusters: []prunedBackup{one}}
		return errors.Join(r.print(a, report), err)
	}
	return c
}

func pruneBackup(ctx context.Context, a *shell.App, b bucket.Bucket, id ring.ClusterID,
	o backup.PruneOptions) (prunedBackup, error) {
	step := a.ShowSteps("finding old files")
	defer step.Stop()
	one := prunedBackup{Cluster: id.String()}
	opened, err := backup.Open(ctx, b, id)
	if err != nil {
		return one, err
	}
	if opened.HoldsCopies() && !o.Copies {
		one.Note = "these are copies, which only --copies deletes"
	}
	if !o.DryRun {
		o.Progress = func(done, total int64) { step.SetText("deleted %d of %d files", done, total) }
	}
	done, err := opened.Prune(ctx, o)
	one.Files, one.Bytes, one.KeptFrom = done.Files, done.Bytes, done.Before
	return one, err
}

func (r pruneReport) String() string {
	var b strings.Builder
	verb := "deleted"
	if r.DryRun {
		verb = "would delete"
	}
	for _, one := range r.Clusters {
		fmt.Fprintf(&b, "cluster %s  %s %s  %s\n", one.Cluster, verb, shell.Plural(one.Files,
			"file"),
			shell.Size(one.Bytes))
		if !one.KeptFrom.IsZero() {
			fmt.Fprintf(&b, "restore points since %s stay\n", one.KeptFrom.Format(momentTime))
		}
		writeLines(&b, "note", one.Note)
		writeLines(&b, "not finished", one.Error)
	}
	return b.String()
}
