package health

import "github.com/ringfence/ringfence/node/ops"

// findAmbiguousBackup finds a URL from which unattended commands would not take this cluster.
func findAmbiguousBackup(f *Facts) []ops.Finding {
	if len(f.listOverlaps()) > 0 || len(findRivals(f)) > 0 {
		return nil // the other cluster runs, so its backup must not be moved yet
	}
	return backupTexts(f, "restore --if-empty and backup copy ",
		func(b *ops.BackupStatus) string { return b.Ambiguous })
}
