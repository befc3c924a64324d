package clustertest

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Sheet is an object with a database.
type Sheet struct{ db *sqlite.DB }

func newSheet(ctx context.Context, s *actor.State) (*Sheet, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE cell (x INTEGER PRIMARY KEY, note, data)`)
	return &Sheet{db}, err
}

// Fill adds 500 rows of 1,000 bytes, after those that are there.
func (s *Sheet) Fill(ctx context.Context, after int) error {
	_, err := s.db.Exec(ctx, `
		WITH RECURSIVE c(i) AS (SELECT ? + 1 UNION ALL SELECT i + 1 FROM c LIMIT 500)
		INSERT INTO cell SELECT i, 'a' || char(27, 9, 10) || i, randomblob(1000) FROM c`, after)
	return err
}

// TestDatabaseFromOutside reads a database without waking its object, as a whole and with SQL, and
// brings it back from a backup. It is so large that it comes in parts.
func TestDatabaseFromOutside(t *testing.T) {
	slowtest.Only(t)
	c := sharedCluster.get(t)
	run := func(args ...string) cmdtest.Outcome {
		t.Helper()
		// With the race detector on a busy machine, one large answer takes many seconds.
		return cmdtest.Run(t, append(args, "--server", c.server(), "--timeout", "2m")...)
	}
	const rows = 5000
	for after := 0; after < rows; after += 500 {
		n := strconv.Itoa(after) // also the key, so that a slow machine may repeat the call
		run("call", "Sheet/a", "Fill", n, "--idempotency-key", n).Want(t, 0)
	}
	first := run("sql", "Sheet/a", "SELECT x, note, NULL AS n, x'00ff' AS b FROM cell LIMIT 1")
	if first.Code != 0 || strings.Join(strings.Fields(first.Stdout), " ") !=
		`x note n b 1 a\u001b\t\n1 NULL x'00ff'` {
		t.Errorf("%q %s", first.Stdout, first.Stderr)
	}
	var sums []struct{ N, X int }
	const sum = "SELECT count(*) AS N, sum(x * length(data)) AS X FROM cell"
	check := func() {
		t.Helper()
		run("sql", "Sheet/a", sum, "--json").Decode(t, &sums)
		if len(sums) != 1 || sums[0].N != rows || sums[0].X != rows*(rows+1)/2*1000 {
			t.Errorf("the database has %+v", sums)
		}
	}
	check()
	run("sql", "Sheet/a", "SELECT 1 WHERE 0", "--json").Decode(t, &sums)
	run("sql", "Sheet/a", "DELETE FROM cell").Want(t, 1, "readonly")
	run("sql", "Sheet/a", "SELECT missing").Want(t, 1, "no such column")
	run("sql", "Sheet/none", sum).Want(t, 1, "Sheet/none has no database")
	run("sql", "Sheet/a").Want(t, 2, "1 argument:")

	file := filepath.Join(t.TempDir(), "a.db")
	run("export", "Sheet", "--db", file).Want(t, 2, "--db")
	run("export", "Sheet/none", "--db", file).Want(t, 1, "no database")
	run("export", "Sheet/a", "--db", file).Want(t, 0)
	run("export", "Sheet/a", "--db", file).Want(t, 1, "exists")
	db, err := sqlite3.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	st, _, err := db.Prepare(`
		SELECT integrity_check || ' ' || (SELECT count(*) FROM cell) FROM pragma_integrity_check`)
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	st.Step()
	if st.ColumnText(0) != "ok 5000" {
		t.Errorf("the exported file has %s, %v", st.ColumnText(0), st.Err())
	}

	backup := filepath.Join(t.TempDir(), "backup.jsonl")
	o := run("export", "Sheet/a")
	o.Want(t, 0)
	if err := os.WriteFile(backup, []byte(o.Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(o.Stdout, "\n"); n < 4 {
		t.Fatalf("a large database is exported in %d lines", n)
	}
	for _, lines := range []int{1, 2} { // an export that was interrupted
		half := strings.Join(strings.SplitAfter(o.Stdout, "\n")[:lines], "")
		other := c.unused("Sheet")
		importText(t, strings.ReplaceAll(half, `"Sheet/a"`, strconv.Quote(other))).
			Want(t, 1, "is not complete")
		run("sql", other, "SELECT 1").Want(t, 1, "only a part")
		run("delete", other, "--yes").Want(t, 0)
	}
	run("import", backup).Want(t, 0) // it equals the file
	run("delete", "Sheet/a", "--yes").Want(t, 0)
	var i ops.Inspection
	run("inspect", "Sheet/a", "--json").Decode(t, &i)
	if i.Database != 0 || i.Active {
		t.Errorf("after delete: %+v", i)
	}
	run("import", backup).Want(t, 0)
	run("inspect", "Sheet/a", "--json").Decode(t, &i)
	if i.Database < rows*1000 || i.Active {
		t.Errorf("after import: %+v", i)
	}
	check()
}
