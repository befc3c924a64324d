package clustertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/slowtest"
)

func TestCommandsNeedTheBackupKey(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	newKeyFlag := func() string {
		path, key := filepath.Join(t.TempDir(), "key"), cmdtest.Run(t, "backup", "keygen").Stdout
		if err := os.WriteFile(path, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		return "--backup-key-file=" + path
	}
	right, wrong, dir := newKeyFlag(), newKeyFlag(), t.TempDir()
	cmdtest.Run(t, "node", "--data", t.TempDir(), right).Want(t, shell.ExitUsage, "needs --backup")
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--backup", dir, right)[0]
	cmdtest.Run(t, "backup", "now", "--server", n.Listen).Want(t, 0)
	n.Kill(t)

	type listedKey struct {
		ID    string
		Files int
	}
	var list struct {
		Clusters []struct {
			Key         string
			Keys        []listedKey
			Files       int
			Unencrypted int `json:"unencrypted_files"`
		}
	}
	cmdtest.Run(t, "backup", "list", dir, "--json", right).Decode(t, &list)
	if l := list.Clusters[0]; l.Unencrypted > 0 || l.Keys[0] != (listedKey{l.Key, l.Files}) {
		t.Errorf("a new backup is not encrypted throughout: %+v", l)
	}
	for _, args := range [][]string{
		{"backup", "list", dir},
		{"backup", "verify", dir},
		{"backup", "copy", dir, t.TempDir()},
		{"backup", "prune", dir, "--keep", "7d", "--dry-run"},
		{"restore", "--from", dir, "--data", t.TempDir(), "--yes"},
	} {
		for want, flags := range map[string][]string{"no key": nil, "wrong key": {wrong}} {
			o := cmdtest.Run(t, append(args, flags...)...)
			if o.Code != shell.ExitError || !strings.Contains(o.Stdout+o.Stderr, want) ||
				strings.Contains(o.Stdout, "fault") {
				t.Errorf("with %s: %+v", want, o)
			}
		}
		cmdtest.Run(t, append(args, right+".none")...).Want(t, shell.ExitUsage, "key file")
		cmdtest.Run(t, append(args, wrong, right)...).Want(t, 0)
	}
}
