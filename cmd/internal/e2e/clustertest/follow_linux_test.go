package clustertest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// startFollowers starts a mirror and a standby. await waits until both have printed a text.
func startFollowers(t *testing.T, flags ...string) (await func(text string)) {
	var all []*cmdtest.Process
	for _, args := range [][]string{{"mirror", "--out"}, {"restore", "--data"}} {
		args = append(args, filepath.Join(t.TempDir(), "out"), "--follow", "--every", "50ms", "--json")
		all = append(all, cmdtest.Start(t, cmdtest.Command(t.Context(), append(args, flags...)...), nil))
	}

	return func(text string) {
		t.Helper()
		for _, p := range all {
			p.AwaitLine(t, text)
		}
	}
}

func TestFollowersWaitForALateFile(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	origin, replica := t.TempDir(), t.TempDir()
	b, err := bucket.Open(origin)
	mustDo(t, err)
	c := backuptest.New(t, b, 1, 2)
	first := c.StorePoint()
	mustDo(t, os.CopyFS(replica, os.DirFS(origin)))
	await := startFollowers(t, "--from", replica)
	await(first)

	putCounter(c, "a", 1)
	c.StoreLog()
	last := c.StoreLog()
	logs, err := fs.Glob(os.DirFS(origin), "*/log/*/*/*")
	mustDo(t, err)
	deliver := func(name string) {
		mustDo(t, os.Rename(filepath.Join(origin, name), filepath.Join(replica, name)))
	}

	deliver(logs[len(logs)-1])
	await("is missing")
	deliver(logs[len(logs)-2])
	await(last)
}

func TestFollowersTakeANewKeyWithoutARestart(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	url, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "key")
	rotate := func() bucket.Bucket {
		key, err := backup.GenerateKey()
		mustDo(t, err)
		old, _ := os.ReadFile(keyFile) // there is none at first
		mustDo(t, os.WriteFile(keyFile, append([]byte(key+"\n"), old...), 0o600))
		keys, err := backup.ReadKeys(keyFile)
		mustDo(t, err)
		b, err := bucket.Open(url)
		mustDo(t, err)
		return backup.WithKeys(b, keys)
	}

	c := backuptest.New(t, rotate(), 1, 2)
	first := c.StorePoint()
	await := startFollowers(t, "--from", url, "--backup-key-file", keyFile)
	await(first)

	c.ChangeBucket(rotate())
	putCounter(c, "a", 1)
	await(c.StorePoint())
}
