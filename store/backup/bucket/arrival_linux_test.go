package bucket

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCopyThatKeepsItsTimeHasArrivedLater(t *testing.T) {
	dir, original := t.TempDir(), time.Now().Add(-24*time.Hour)
	must(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
	must(t, os.Chtimes(filepath.Join(dir, "file"), original, original))

	b, err := Open(dir)
	must(t, err)
	entries, err := b.List(t.Context(), "")
	must(t, err)
	if e := entries[0]; e.Arrived.Sub(e.Modified) < 23*time.Hour {
		t.Errorf("the entry is %+v", e)
	}
}
