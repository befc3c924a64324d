package deploycmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// rolledBackReport is what `rollback --json` prints.
type rolledBackReport struct {
	deployedReport
	Rewinds []string `json:"rewinds"` // the commands that would undo the data
	// LacksBackup says that those would fail, because the cluster is known to have no backup.
	LacksBackup bool `json:"lacks_backup"`
}

// rewindTime has milliseconds, so that it leads to the last restore point before a deployment.
const rewindTime = "2006-01-02T15:04:05.000Z"

// writeRolledBack reports a rollback, and how to undo what the stopped versions have written.
func writeRolledBack(ctx context.Context, a *shell.App, cluster *ops.Client, r *deploy.Result,
	f *workerFlags) error {
	report := rolledBackReport{deployedReport: newDeployedReport(r), Rewinds: []string{}}
	var versions []string
	for _, v := range r.Withdrawn {
		versions = append(versions, v.Version)
		for _, class := range v.Classes {
			command := fmt.Sprintf("%s rewind --class %s --version %s --at %s", a.Name,
				ops.ShellWord(class), v.Version, time.UnixMilli(v.Since).UTC().Format(rewindTime))
			report.Rewinds = append(report.Rewinds, command)
		}
	}
	if len(versions) > 0 {
		status, err := cluster.Status(ctx) // a deployer's token may not ask
		report.LacksBackup = err == nil && status.Backup == nil
	}

	if f.asJSON {
		warnOfResult(a, r)
		return shell.WriteJSON(a.Out, report)
	}
	if err := writeDeployed(a, "Rolled back "+r.Worker, r, f); err != nil || len(versions) == 0 {
		return err
	}

	advice := "To undo them (add --dry-run to list the objects):"
	if report.LacksBackup {
		advice = "They cannot be undone, because the cluster has no backup.\n" +
			"Had it run with --backup before the release, this would undo them:"
	}
	_, err := fmt.Fprintf(a.Out, "The writes of version %s remain.\n%s\n  %s\n",
		strings.Join(versions, " and "), advice, strings.Join(report.Rewinds, "\n  "))
	return err
}
