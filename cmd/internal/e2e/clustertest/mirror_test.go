package clustertest

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/cmd/internal/backupcmd/mirror"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/store/shard"
)

// queryFile returns the rows of a query as text. It is nil while there is no file.
func queryFile(t testing.TB, path, query string) (rows [][]string) {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		return nil
	}
	conn, err := sqlite3.OpenFlags(path, sqlite3.OPEN_READWRITE)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.BusyTimeout(time.Minute) // the first connection after a kill recovers the log

	st, _, err := conn.Prepare(query)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	defer st.Close()
	for st.Step() {
		var row []string
		for i := range st.ColumnCount() {
			row = append(row, st.ColumnText(i))
		}
		rows = append(rows, row)
	}
	if err := st.Err(); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return rows
}

func awaitBookmark(t *testing.T, path, bookmark string) {
	t.Helper()
	cmdtest.EventuallyWithin(t, cmdtest.Patience, "the file has "+bookmark, func() bool {
		rows := queryFile(t, path, `SELECT bookmark FROM _mirror`)
		return rows != nil && rows[0][0] >= bookmark
	})
}

func runShell(t *testing.T, line string) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", line).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

func putCounter(c *backuptest.Cluster, key string, n byte) {
	c.Commit("Counter", key,
		shard.Write{Key: append(shard.ObjectPrefix("Counter", key), 'n'), Value: []byte{n}})
}

// TestMirrorFromS3 has an encrypted backup, credentials that can only read, an outage, and at last
// a restore.
func TestMirrorFromS3(t *testing.T) {
	dir, files := t.TempDir(), bucket.NewMemory()
	out, keyFile := filepath.Join(dir, "all.db"), filepath.Join(dir, "key")
	key, _ := backup.GenerateKey()
	if err := os.WriteFile(keyFile, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	keys, err := backup.ReadKeys(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	old := backuptest.New(t, backup.WithKeys(files, keys), 1, 4)
	putCounter(old, "a", 1)
	old.StorePoint()

	server := s3test.Serve(t, files)
	args := []string{"mirror", "--from", server.URL(), "--out", out}
	cmdtest.Run(t, args...).Want(t, 1, "--backup-key-file")
	args = append(args, "--backup-key-file", keyFile)
	var r mirror.Result
	cmdtest.Run(t, append(args, "--json")...).Decode(t, &r)
	if r.Objects != 1 || r.Lag <= 0 || r.Cluster != old.ID.String() {
		t.Errorf("%+v", r)
	}

	said := cmdtest.NewOutput()
	follower := cmdtest.Start(t,
		cmdtest.Command(t.Context(), append(args, "--follow", "--every", "20ms", "--json")...), said)
	follower.AwaitLine(t, `"changed":false`)
	cmdtest.Run(t, args...).Want(t, 1, "another process writes it")
	server.SetFaults(func(s3test.Request) s3test.Fault { return s3test.Deny })
	if !said.Wait(time.After(cmdtest.Patience), follower.Ended, "trying again") {
		t.Fatalf("the outage is not reported: %s", said)
	}
	follower.AwaitLine(t, `"error":"cannot update`)
	putCounter(old, "a", 2)
	server.SetFaults(nil)
	awaitBookmark(t, out, old.StorePoint())
	follower.Interrupt(t)

	next := backuptest.New(t, backup.WithKeys(files, keys), 2, 2)
	next.Origin, next.Ahead = backup.Origin{Restored: true, Cluster: old.ID.String()}, time.Second
	putCounter(next, "a", 3)
	next.StorePoint()
	o := cmdtest.Run(t, args...)
	if o.Code != 1 || !strings.Contains(o.Stderr, "--cluster "+next.ID.String()) {
		t.Errorf("after a restore: %+v", o)
	}
	cmdtest.Run(t, append(args, "--cluster", next.ID.String())...).Want(t, 0)
	cmdtest.Run(t, args...).Want(t, 0)
	if rows := queryFile(t, out, `SELECT value FROM "Counter._storage"`); fmt.Sprint(rows) != "[[3]]" {
		t.Errorf("the new cluster's mirror has %v", rows)
	}
	if n := server.TakeCounts(); n.Put+n.Delete > 0 {
		t.Errorf("the command has written to the bucket: %+v", n)
	}
}

func TestMirrorUsage(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "all.db")
	for want, args := range map[string]string{
		"--at and --follow":      "--at 1d --follow",
		"--every needs --follow": "--every 1s",
		"always at a restore":    "--at end",
		"only RingfenceD1":       "RingfenceVault",
		"want a letter":          "Board.ticket",
	} {
		cmdtest.Run(t, append(strings.Fields("mirror --from . "+args), "--out", out)...).Want(t, 2, want)
	}
	cmdtest.Run(t, "mirror", "--from", t.TempDir(), "--out", out, "--follow").Want(t, 1, "no backup")
	cmdtest.Run(t, "mirror", "--from", ".", "--out", filepath.Dir(out)).Want(t, 1, "not a regular")
}

// TestMirrorOfReleases compares the mirror of each release's backup with that release's export.
func TestMirrorOfReleases(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const data = "../../../../.ci/compat/data/"
	for _, release := range []string{"dd68c7d", "6d8dae89", "b27f2b41"} {
		dir := t.TempDir()
		runShell(t, fmt.Sprintf("tar -xzf %s%s-backup.tar.gz -C %s", data, release, dir))
		out := filepath.Join(dir, "all.db")
		args := []string{"mirror", "--from", dir + "/backup", "--out", out}
		switch release {
		case "6d8dae89":
			args = append(args, "--backup-key-file", data+"6d8dae89-keys.txt")
		case "b27f2b41":
			runShell(t, fmt.Sprintf("tar -xzf %sb27f2b41-server.tar.gz -C %s server/backup.key", data, dir))
			args = append(args, "--backup-key-file", dir+"/server/backup.key")
		}
		cmdtest.Run(t, args...).Want(t, 0)

		has := map[string]bool{}
		for _, row := range queryFile(t, out, `SELECT class || '/' || key FROM _objects`) {
			has[row[0]] = true
		}
		for _, table := range queryFile(t, out, `SELECT class, name FROM _tables WHERE source IS NULL`) {
			oldIDs := fmt.Sprintf(`SELECT _object FROM %q WHERE key = x'ff6964'`, table[1])
			for _, row := range queryFile(t, out, oldIDs) {
				has[table[0]+"/"+row[0]] = true
			}
		}
		for _, object := range listExported(t, data+release+".jsonl.gz") {
			isOwn := strings.HasPrefix(object, "Ringfence") &&
				!strings.HasPrefix(object, "RingfenceD1/") && !strings.HasPrefix(object, "RingfenceKV/")
			isHeldCopy := object == "Watch/copy" // from rewind --as
			if has[object] == (isOwn || isHeldCopy) {
				t.Errorf("%s: the mirror has %s: %v", release, object, has[object])
			}
		}
	}
}

func listExported(t *testing.T, path string) (objects []string) {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}

	for d := json.NewDecoder(z); d.More(); {
		var line struct{ Object string }
		if err := d.Decode(&line); err != nil {
			t.Fatal(err)
		}
		if line.Object != "" {
			objects = append(objects, line.Object)
		}
	}
	if len(objects) == 0 {
		t.Fatalf("%s has no object", path)
	}
	return objects
}
