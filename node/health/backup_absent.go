package health

import (
	"slices"

	"github.com/ringfence/ringfence/node/ops"
)

// hasBackupFlag reports whether some node has a backup. If another has none, backupFlags says so.
func (f *Facts) hasBackupFlag() bool {
	return slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.Backup != nil })
}

// findEndedBackup finds a cluster whose nodes have all lost --backup.
func findEndedBackup(f *Facts) []ops.Finding {
	i := slices.IndexFunc(f.Checkups, func(c Checkup) bool { return c.BackupEnded != nil })
	if i < 0 || f.hasBackupFlag() {
		return nil
	}
	return []ops.Finding{{Problem: "the backup to " + f.Checkups[i].BackupEnded.URL +
		" has ended: no node has --backup"}}
}

// findSingleDisk finds a cluster that one lost disk would end.
func findSingleDisk(f *Facts) []ops.Finding {
	isUnset := slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.BackupUnset })
	isSingle := len(f.Status.Nodes) == 1 || f.Status.Replicas == 1
	if !isUnset || !isSingle || f.hasBackupFlag() || findEndedBackup(f) != nil {
		return nil
	}
	return []ops.Finding{{Problem: "there is no backup, and each object is on only one disk"}}
}
