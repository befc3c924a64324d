package health

import "github.com/ringfence/ringfence/node/ops"

// findAmbiguousBackup finds a URL from which unattended commands would not take this cluster.
func findAmbiguousBackup(f *Facts) []ops.Finding {
	return backupTexts(f, "restore --if-empty and backup copy ",
		func(b *ops.BackupStatus) string { return b.Ambiguous })
}
