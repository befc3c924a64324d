package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestArchivePageWorksBesideAWriter(t *testing.T) {
	slowtest.Only(t)
	dir := t.TempDir()
	n := cmdtest.StartNodes(t, 1, "--shards", "4", "--timing", "slow",
		"--backup", filepath.Join(dir, "backups"))[0]
	wantAnswer(t, "call Counter/a Increment 777 --server "+n.Listen, 0, "777")
	at := " --at " + cmdtest.Run(t, "backup", "now", "--server", n.Listen).Stdout
	lines := commandsOf(t, "docs/archive.md", "ringfence ")
	t.Run("commands", func(t *testing.T) {
		t.Chdir(dir)
		wantAnswer(t, "backup copy backups archive"+at, 0, "was copied")
		for _, line := range lines {
			wantAnswer(t, strings.TrimPrefix(line, "ringfence "), 0, "")
		}
		wantAnswer(t, "backup copy backups archive"+at, 0, "already")
		wantAnswer(t, "backup copy archive backups", 1, "continuous backup")
		wantAnswer(t, "backup copy backups archive --at end", 1, "not a restore point")
		wantAnswer(t, "backup prune archive", shell.ExitUsage, "--keep is required")
		wantAnswer(t, "backup prune archive --keep 6M", shell.ExitUsage, "months")
		wantAnswer(t, "backup prune archive --keep 1s", 0, "only --copies")
		wantAnswer(t, "restore --data marked --hold --from archive"+at, 0, "restored")
	})
	n.Kill(t)
	n.Args[2] = filepath.Join(dir, "marked")
	n.Start(t)
	n.WaitServing(t)
	wantAnswer(t, "call Counter/a Get --server "+n.Listen, 0, "777")
}

func TestExistingCopyIsNotReportedAsEncrypted(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "backups")[0]
	cmdtest.Run(t, "backup", "now", "--server", n.Listen).Want(t, 0)
	n.Kill(t)
	for _, name := range []string{"old", "new"} {
		key := cmdtest.Run(t, "backup", "keygen").Stdout
		if err := os.WriteFile(name, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const old, both = " --backup-key-file old", " --backup-key-file new --backup-key-file old"
	const remedy = "to a new place"
	for _, c := range []struct {
		line string
		code int
		text string
	}{
		{"backup copy backups plain", 0, "not encrypted"},
		{"backup copy backups plain" + old, 1, remedy},
		{"backup list plain" + old, 0, remedy},
		{"backup copy plain first" + old, 0, "encrypted with key"},
		{"restore --data a --from first", 1, "no key"},
		{"backup copy backups first" + both, 0, "warning: the copy keeps key"},
		{"backup copy first second" + both, 0, "was copied"},
		{"restore --data b --yes --from second --backup-key-file new", 0, "restored"},
	} {
		wantAnswer(t, c.line, c.code, c.text)
	}
}
