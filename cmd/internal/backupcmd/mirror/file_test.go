package mirror

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/shard"
)

// findText returns a file below a directory that has a text, or "". It skips one directory.
func (s *site) findText(text, skipped string) (found string) {
	dir := filepath.Dir(s.cfg.Out)
	s.must(filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if path == skipped {
			return fs.SkipDir
		}
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) {
			found = path
		}
		return err
	}))
	return found
}

func TestBytesHaveNoSecretAndNoDeletedRow(t *testing.T) {
	s := newSite(t)
	for round := range 2 { // from bases, and from the log
		for _, object := range []string{"RingfenceVault/a", "RingfenceWorkers/a", "RingfenceFile/a",
			"RingfenceBlob/a", "RingfenceR2/a", "RingfenceOfALaterRelease/a"} {
			s.put(object, "k", "top-secret")
		}
		s.put("RingfenceD1/db", "~write/1", "top-secret")
		for i := range 200 {
			s.put(fmt.Sprint("Cart/", i), fmt.Sprint("k", round), fmt.Sprint("card-", i%2, "-number"))
		}
		s.putDatabase("RingfenceD1/db", `CREATE TABLE t (v); WITH RECURSIVE c(i) AS
			(SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 500) INSERT INTO t SELECT 'card-1-number' FROM c`)
		s.update()
	}
	if path := s.findText("top-secret", ""); path != "" {
		t.Errorf("%s has a secret", path)
	}

	for i := 1; i < 200; i += 2 {
		s.remove(fmt.Sprint("Cart/", i))
	}
	s.putDatabase("RingfenceD1/db", `CREATE TABLE t (v)`)
	s.update()
	state := s.cfg.Out + StateSuffix
	if path := s.findText("card-1-number", state); path != "" || s.findText("card-0", state) == "" {
		t.Errorf("%q has a deleted row", path)
	}

	for _, path := range []string{s.cfg.Out, s.cfg.Out + "-wal", s.cfg.Out + "-shm", state} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is not private: %v", path, err)
		}
	}
}

func TestReadersAndTheirIndexesAreLeftAlone(t *testing.T) {
	s := newSite(t)
	s.put("Cart/a", "k", 1)
	s.update()

	conn := s.connect()
	defer conn.Close()
	s.must(conn.Exec(`CREATE INDEX mine ON "Cart._storage" (value);
		CREATE VIEW total AS SELECT sum(value) FROM "Cart._storage"; BEGIN; SELECT * FROM total`))
	s.put("Cart/a", "k", 2)
	s.Tear(0)
	s.update()
	if got, err := read(conn, `SELECT * FROM total`); got != "1" {
		t.Errorf("within its transaction the reader sees %q, %v", got, err)
	}
	s.must(conn.Exec(`COMMIT`))

	s.close()
	s.must(os.RemoveAll(s.cfg.Out + StateSuffix))
	s.update()
	s.want(`SELECT * FROM total, (SELECT count(*) FROM sqlite_schema WHERE name = 'mine')`, "2|1")
}

// TestFileAndStateMayBeLostOrReplaced does what operators do with files, and what errors advise.
func TestFileAndStateMayBeLostOrReplaced(t *testing.T) {
	s := newSite(t)
	n := 0
	change := func() {
		t.Helper()
		n++
		s.remove(fmt.Sprint("Cart/", n-1))
		s.put(fmt.Sprint("Cart/", n), "k", n)
		s.update()
		s.want(`SELECT _object, value FROM "Cart._storage" WHERE _object <> 'still'`,
			fmt.Sprintf("%d|%[1]d", n))
		s.want(`SELECT count(*) FROM _objects WHERE NOT deleted`, "2")
	}
	s.put("Cart/still", "k", 0)
	change()
	old, err := os.ReadFile(s.cfg.Out)
	s.must(err)

	change()
	s.must(os.Remove(s.cfg.Out)) // while it runs
	change()

	s.close()
	s.must(os.WriteFile(s.cfg.Out, old, 0o600))
	change()
	s.want(`SELECT round, rebuilt >= time FROM _mirror`, "2|1") // a loader has seen round 2

	s.close()
	s.must(os.RemoveAll(s.cfg.Out + StateSuffix))
	change()

	conn := s.connect()
	s.must(conn.Exec(`DROP TABLE "Cart._storage"`))
	s.must(conn.Close())
	s.put("Cart/still", "k", 1)
	s.wantError("no such table", "remove it")
	s.close()
	s.must(os.Remove(s.cfg.Out))
	change()

	s.close()
	manifests, _ := filepath.Glob(filepath.Join(filepath.Dir(s.cfg.Out), "*.state", "MANIFEST-*"))
	for _, path := range manifests {
		s.must(os.Remove(path))
	}
	s.wantError(StateSuffix + " is damaged, remove it")
	s.must(os.RemoveAll(s.cfg.Out + StateSuffix))
	change()
}

func TestOtherFilesAreRefused(t *testing.T) {
	s := newSite(t, "Cart", "Typo")
	s.put("Cart/a", "k", 1)
	s.must(os.WriteFile(s.cfg.Out, []byte("the user's own"), 0o600))
	s.wantError("is not a mirror")

	s.must(os.Truncate(s.cfg.Out, 0)) // as mktemp leaves it
	s.wantNote(s.update(), "no object of class Typo")
	if _, err := Open(t.Context(), s.cfg); err == nil {
		t.Error("two write one file")
	}

	s.close()
	s.cfg.Classes = nil
	s.put("Other/a", "k", 1)
	s.wantError("it mirrors Cart Typo")
	s.must(os.Remove(s.cfg.Out))
	s.update()
	s.want(`SELECT class FROM _objects`, "Cart; Other")
}

func TestUnknownRecordKeepsTheLastState(t *testing.T) {
	s := newSite(t)
	s.put("Cart/a", "k", 1)
	good := s.update()

	s.put("Cart/a", "k", 2)
	s.commit("Cart/a", shard.Write{Key: shard.MetaKey("Cart", "a", 99)})
	s.wantError("record 63 of Cart/a", "newer version")
	s.want(`SELECT value, bookmark FROM "Cart._storage", _mirror`, "1|"+good.Bookmark)
}

func TestFileMovesInTimeAndToAnotherCluster(t *testing.T) {
	s := newSite(t)
	s.put("Cart/a", "k", 1)
	first := s.update()
	s.put("Cart/b", "k", 1)
	s.update()

	s.close()
	s.cfg.At, _ = backup.ParseWhen(first.Bookmark, time.Now())
	s.update()
	s.want(changes, "a|3|0; b|3|1")

	// Another cluster in the bucket changes nothing, until it is chosen.
	s.close()
	s.must(os.RemoveAll(s.cfg.Out + StateSuffix))
	s.cfg.At = backup.When{}
	next := backuptest.New(t, s.cfg.Bucket, 2, 3)
	next.Commit("Cart", "c", s.makePut("Cart/c", "k", 1))
	next.StorePoint()
	s.update()
	s.want(changes, "a|4|0; b|4|0")

	s.close()
	s.cfg.Cluster = "02"
	s.update()
	s.want(changes, "a|5|1; b|5|1; c|5|0")
}
