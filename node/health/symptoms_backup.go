package health

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/node/ops"
)

func isBehind(b *ops.BackupStatus) bool {
	return b != nil && seconds(b.AgeSeconds) > max(backupLate, 2*seconds(b.EverySeconds))
}

func findOldRestorePoint(f *Facts) []ops.Finding {
	if !isBehind(f.Status.Backup) {
		return nil
	}
	return []ops.Finding{{Problem: "the backup is behind: " + BackupAge(f.Status.Backup)}}
}

func explainsOldRestorePoint(cause, _ ops.Finding) bool {
	return slices.Contains([]string{"backup-age", "backup-foreign", "backup-gone", "backup-key"},
		cause.Cause)
}

func checkedRestorePoint(f *Facts) string {
	if b := f.Status.Backup; b != nil && b.Newest != "" {
		return BackupAge(b)
	}
	return ""
}

// findRivals finds a site with this cluster's objects, under another ID or under the same.
func findRivals(f *Facts) []ops.Finding {
	return append(backupForeign(f), backupTexts(f, "two sites run at once, so their data "+
		"diverges and alarms fire twice; the backup still gets files from ",
		func(b *ops.BackupStatus) string { return b.Rivals })...)
}

func explainsRivals(cause, symptom ops.Finding) bool {
	if rest, ok := strings.CutPrefix(cause.Problem, anotherCluster); ok {
		id, _, _ := strings.Cut(rest, ",")
		return strings.Contains(symptom.Problem, "cluster "+id)
	}
	return cause.Problem == symptom.Problem
}

func checkedRivals(f *Facts) string {
	if slices.ContainsFunc(f.Checkups,
		func(c Checkup) bool { return c.Backup != nil && c.Backup.RivalsChecked }) {
		return "the backup shows no other site that writes as this cluster"
	}
	return ""
}
