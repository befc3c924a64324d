package nodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// restartAll stops all nodes, and starts them with other flags. b may be nil.
func (c *backedUp) restartAll(b bucket.Bucket, url string, keyFiles ...string) {
	c.prepare = func(m *member) []actor.Class {
		m.wired().Machine.Bucket = b
		m.cfg.Backup = url
		m.cfg.HTTP = m.host.IP() + ":7422"
		m.cfg.BackupKeyFiles = keyFiles
		return nil
	}
	for i := range c.members {
		c.Stop(i)
	}
	for _, m := range c.members { // Restart would wait for a majority
		c.run(m)
	}
	c.Settle()
}

func (c *backedUp) scrape(t *testing.T, i int) string {
	w := watched{Cluster: c.Cluster, t: t, url: "http://" + c.members[i].cfg.HTTP}
	return w.scrape()
}

func TestClusterMissesItsBackupUntilItIsTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startBackedUp(t, 3)
		for _, step := range []struct {
			bucket bucket.Bucket
			url    string
			ended  bool
		}{{nil, "", true}, {nil, "", true}, {nil, "none", false}, {nil, "", false},
			{c.mount, "", false}, {nil, "", true}} {
			c.restartAll(step.bucket, step.url)
			c.wantCause("backup-ended", step.ended)
			for i := range 3 {
				has := strings.Contains(c.scrape(t, i), "\nringfence_backup_age_seconds ")
				if has != (step.ended || step.bucket != nil) {
					t.Errorf("%+v: node %d has the backup's age: %v", step, i, has)
				}
			}
		}
	})
}

func TestEncryptedBackupTurnsPlainOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "key")
		key, err := backup.GenerateKey()
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		c := startBackedUp(t, 3)
		c.restartAll(c.mount, "", path)
		c.mustTake(c.dialOps().Moment)

		other := bucket.NewMemory()
		c.restartAll(nil, "none")
		c.restartAll(other, "")
		if _, err := c.dialOps().Moment(t.Context()); err == nil ||
			!strings.Contains(err.Error(), "--backup-key-file none") {
			t.Errorf("a restore point without a key: %v", err)
		}
		c.wantCause("backup-key", true)
		if files, err := other.List(t.Context(), ""); len(files) > 0 || err != nil {
			t.Fatalf("nodes without a key have written %v, %v", files, err)
		}

		for _, keyFiles := range [][]string{{"none"}, nil} { // one request is enough
			c.restartAll(other, "", keyFiles...)
			c.mustTake(c.dialOps().Moment)
			c.wantCause("backup-key", false)
		}
	})
}
