package admin

import "github.com/ringfence/ringfence/node/ops"

// backup returns what this node knows of the backup; nil without --backup.
func (a *Admin) backup() *ops.BackupStatus {
	if a.cfg.Backup == nil {
		return nil
	}
	return a.cfg.Backup()
}

func (a *Admin) endedBackup() *ops.EndedBackup {
	if a.cfg.BackupEnded == nil {
		return nil
	}
	return a.cfg.BackupEnded()
}

// backupOf returns the members' report with the lowest age, or the writer's: the others hear of
// each moment a round later. A writer that was replaced and does not know it yet has a higher age.
func backupOf(answers []selfStatus) (best *ops.BackupStatus) {
	for _, a := range answers {
		switch b := a.Backup; {
		case b == nil:
		case best == nil, b.Writer && !best.Writer,
			b.Writer == best.Writer && b.AgeSeconds < best.AgeSeconds:
			best = b
		}
	}
	return best
}

var backupFigures = []figure[ops.BackupStatus]{
	gauge("backup_age_seconds",
		"Age of the latest restore point, or the uptime if none is known. It keeps growing "+
			"during a gap, and if no writer reports.",
		func(b *ops.BackupStatus) float64 { return b.AgeSeconds }),
	counter("backup_gaps_total", "Times a shard's log was truncated before being backed up.",
		func(b *ops.BackupStatus) float64 { return float64(b.Gaps) }),
	counter("backup_errors_total", "Failed backup operations on this node, which are retried.",
		func(b *ops.BackupStatus) float64 { return float64(b.Errors) }),
	gauge("backup_hold_seconds", "How long the last restore point delayed replies.",
		func(b *ops.BackupStatus) float64 { return b.HoldSeconds }),
}
