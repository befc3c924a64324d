package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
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

func TestRestoredClusterWritesNoPlainBackupUnasked(t *testing.T) {
	slowtest.Only(t)
	t.Chdir(t.TempDir())
	key := cmdtest.Run(t, "backup", "keygen").Stdout
	if err := os.WriteFile("key", []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", "first",
		"--backup-key-file", "key")[0]
	server, old := " --server "+n.Listen, n.Args[2]
	wantAnswer(t, "backup now"+server, 0, "-")
	wantAnswer(t, "backup now"+server, 0, "-") // the first round has told the directory by now
	n.Kill(t)

	args := slices.Clip(n.Args[:slices.Index(n.Args, "--backup")])
	sources := []string{"--from first --backup-key-file key --yes", "--survivors " + old}
	for i, source := range sources {
		data, url := fmt.Sprint("data", i), fmt.Sprint("next", i)
		wantAnswer(t, "restore --data "+data+" "+source, 0, "")
		args[2] = data
		n.Args = append(args, "--backup", url)
		n.Start(t)
		n.WaitServing(t)
		wantAnswer(t, "backup now --timeout 5s"+server, 1, "--backup-key-file none")
		wantAnswer(t, "doctor"+server, 1, "cannot write an unencrypted backup")
		if files, _ := os.ReadDir(url); len(files) > 0 {
			t.Errorf("restore %s: the cluster has written %v", source, files)
		}
		n.Kill(t)

		n.Args = append(n.Args, "--backup-key-file", "none")
		n.Start(t)
		n.WaitServing(t)
		wantAnswer(t, "backup now"+server, 0, "-")
		wantAnswer(t, "backup verify "+url, 0, "")
		n.Kill(t)
	}
}

func TestBucketTakesAPlainBackupOnRequest(t *testing.T) {
	slowtest.Only(t)
	url := s3test.Serve(t, bucket.NewMemory()).URL()
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow", "--backup", url,
		"--backup-key-file", "none")[0]
	wantAnswer(t, "backup now --server "+n.Listen, 0, "-")
	wantAnswer(t, "backup verify "+url, 0, "")
}

func TestDoctorNotesASingleDiskWithoutBackup(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	n := cmdtest.StartNodes(t, 1, "--shards", "2", "--timing", "slow")[0]
	wantAnswer(t, "doctor --server "+n.Listen, 0, "note: there is no backup")
	n.Kill(t)

	n.Args = append(n.Args, "--backup", "none")
	n.Start(t)
	n.WaitServing(t)
	if o := cmdtest.Run(t, "doctor", "--server", n.Listen); strings.Contains(o.Stdout, "backup") {
		t.Errorf("with --backup none: %s", o.Stdout)
	}
}
