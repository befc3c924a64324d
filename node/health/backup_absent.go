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

// findMissingBackup finds a cluster without a backup that one lost disk would end, or whose source
// had one.
func findMissingBackup(f *Facts) []ops.Finding {
	isUnset := slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.BackupUnset })
	switch {
	case !isUnset || f.hasBackupFlag() || findEndedBackup(f) != nil:
	case len(f.Status.Nodes) == 1 || f.Status.Replicas == 1:
		return []ops.Finding{{Problem: "there is no backup, and each object is on only one disk"}}
	case slices.ContainsFunc(f.Checkups, func(c Checkup) bool { return c.Restored }):
		return []ops.Finding{{Problem: "this cluster was restored, and has no backup of its own"}}
	}
	return nil
}
