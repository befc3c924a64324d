package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// backupVerdict is what `backup verify` prints.
type backupVerdict struct {
	OK       bool             `json:"ok"`
	URL      string           `json:"url"`
	Clusters []verifiedBackup `json:"clusters"`
}

type verifiedBackup struct {
	Cluster  string   `json:"cluster"`
	Files    int      `json:"files"`
	Bytes    int64    `json:"bytes"`
	Compared int      `json:"compared"` // shards whose last two bases were compared
	Faults   []string `json:"faults"`
	Notes    []string `json:"notes,omitempty"`
	// Newest is the time of the newest restore point that works.
	Newest time.Time `json:"newest,omitzero"`
	// Stale says that a running cluster would have a newer one.
	Stale bool `json:"stale,omitempty"`
	// Unfinished is why the check has ended early. It is no fault of the backup.
	Unfinished string `json:"unfinished,omitempty"`
}

func backupVerifyCommand(a *shell.App) *cobra.Command {
	var r backupReader
	c := &cobra.Command{
		Use:   "verify URL",
		Short: "Check the integrity of every file in a backup",
		Long: `Check the integrity of every file in a backup.

The command also checks that each shard's last two base snapshots lead to the
same state, so TMPDIR must have space for twice the data.

URL is the nodes' --backup location. The command is read-only and needs no
cluster. It exits with code 1 if a file is damaged, missing or does not belong
to the backup, or if it cannot finish.`,
		Example: fmt.Sprintf("  %s backup verify /mnt/backup", a.Name),
	}
	r.add(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		b, ids, err := r.open(c, args[0])
		if err != nil {
			return err
		}
		v, faults := backupVerdict{URL: b.String()}, 0
		var unfinished error
		var choice backup.Choice // a cluster that it passes over is not expected to write
		if len(ids) > 1 {
			choice, _ = backup.ChooseLatest(c.Context(), b) // verifyBackup reports what is unreadable
		}
		for _, id := range ids {
			report, err := verifyBackup(c.Context(), a, b, id)
			if c.Context().Err() != nil {
				return errors.New("interrupted: the backup is not verified")
			}
			one := verifiedBackup{Cluster: id.String(), Files: report.Files, Bytes: report.Bytes,
				Compared: report.Compared, Faults: append([]string{}, report.Faults...),
				Notes: report.Notes, Newest: report.Newest.Time,
				Stale: report.IsStale && choice.Passed[id] == ""}
			if backup.IsBucketError(err) || errors.Is(err, backup.ErrKey) ||
				errors.Is(err, backup.ErrTempDir) {
				one.Unfinished = err.Error()
				unfinished = fmt.Errorf("cannot finish the check: %w", err)
			} else if err != nil { // the other clusters may be sound
				one.Faults = append(one.Faults, err.Error())
			}
			faults += len(one.Faults)
			v.Clusters = append(v.Clusters, one)
		}
		v.OK = faults == 0 && unfinished == nil
		if err := r.print(a, v); err != nil || v.OK {
			return err
		}
		err = unfinished
		for _, one := range v.Clusters {
			if len(one.Faults) > 0 {
				err = fmt.Errorf("%s found; the first: %s", shell.Plural(faults, "fault"),
					one.Faults[0])
				break
			}
		}
		return err
	}
	return c
}

func verifyBackup(ctx context.Context, a *shell.App, b bucket.Bucket,
	id ring.ClusterID) (backup.Report, error) {
	step := a.ShowSteps("reading the list of files")
	defer step.Stop()
	opened, err := backup.Open(ctx, b, id)
	if err != nil {
		return backup.Report{}, err
	}
	return opened.Verify(ctx, os.TempDir(), func(done, total int64) {
		if done < total {
			step.SetText("cluster %.8s: verified %s of %s", id, shell.Size(done), shell.Size(total))
		} else {
			step.SetText("cluster %.8s: comparing base snapshots", id)
		}
	})
}

func (v backupVerdict) String() string {
	var b strings.Builder
	verdict := "the backup is sound\n"
	for _, one := range v.Clusters {
		fmt.Fprintf(&b, "cluster %s  %s  %s  base snapshots of %s compared\n", one.Cluster,
			shell.Plural(one.Files, "file"), shell.Size(one.Bytes),
			shell.Plural(one.Compared, "shard"))
		if !one.Newest.IsZero() {
			fmt.Fprintf(&b, "newest restore point: %s, %v old\n", one.Newest.Format(momentTime),
				max(time.Since(one.Newest), 0).Round(time.Second))
		}
		if one.Stale {
			b.WriteString("warning: a running cluster would have a newer one, even if idle; " +
				"unless it is stopped, check the URL and run doctor\n")
			verdict = "the backup is sound, but stale\n"
		}
		writeLines(&b, "note", one.Notes...)
		writeLines(&b, "fault", one.Faults...)
		writeLines(&b, "not finished", one.Unfinished)
	}
	if v.OK {
		b.WriteString(verdict)
	}
	return b.String()
}
