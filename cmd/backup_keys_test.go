package cmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/slowtest"
)

func TestCommandsNeedTheBackupKey(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	newKeyFlag := func() string {
		path, key := filepath.Join(t.TempDir(), "key"), runProgram(t, "backup", "keygen").stdout
		if err := os.WriteFile(path, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		return "--backup-key-file=" + path
	}
	right, wrong, dir := newKeyFlag(), newKeyFlag(), t.TempDir()
	runProgram(t, "node", "--data", t.TempDir(), right).want(t, exitUsage, "needs --backup")
	n := startNodes(t, 1, "--shards", "2", "--backup", dir, right)[0]
	runProgram(t, "backup", "now", "--server", n.listen).want(t, 0)
	n.kill(t)

	var list backupList
	runProgram(t, "backup", "list", dir, "--json", right).result(t, &list)
	if l := list.Clusters[0]; l.Unencrypted > 0 || l.Keys[0] != (listedKey{l.Key, l.Files}) {
		t.Errorf("a new backup is not encrypted throughout: %+v", l)
	}
	for _, args := range [][]string{
		{"backup", "list", dir},
		{"backup", "verify", dir},
		{"backup", "copy", dir, t.TempDir()},
		{"backup", "prune", dir, "--keep", "7d", "--dry-run"},
		{"restore", "--from", dir, "--data", t.TempDir()},
	} {
		for want, flags := range map[string][]string{"no key": nil, "wrong key": {wrong}} {
			o := runProgram(t, append(args, flags...)...)
			if o.code != exitError || !strings.Contains(o.stdout+o.stderr, want) ||
				strings.Contains(o.stdout, "fault") {
				t.Errorf("with %s: %+v", want, o)
			}
		}
		runProgram(t, append(args, right+".none")...).want(t, exitUsage, "key file")
		runProgram(t, append(args, wrong, right)...).want(t, 0)
	}
}
