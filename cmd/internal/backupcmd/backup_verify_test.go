package backupcmd

import (
	"strings"
	"testing"
	"time"
)

func TestVerdictSaysThatABackupIsStale(t *testing.T) {
	for _, stale := range []bool{false, true} {
		got := backupVerdict{OK: true,
			Clusters: []verifiedBackup{{Newest: time.Now(), Stale: stale}}}.String()
		if !strings.Contains(got, "the backup is sound") ||
			strings.Contains(got, "warning:") != stale || strings.Contains(got, "but stale") != stale {
			t.Errorf("stale %t:\n%s", stale, got)
		}
	}
}
