package d1

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/ext/rtree"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// localDB is a SQLite file.
type localDB struct {
	*sqlite3.Conn
	t    *testing.T
	path string
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newLocal(t *testing.T, script string) localDB {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	conn, err := sqlite3.Open(path)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	_, err = conn.Config(sqlite3.DBCONFIG_DQS_DDL, true)
	check(t, cmp.Or(err, fts5.Register(conn), rtree.Register(conn),
		conn.Exec("PRAGMA synchronous = OFF; PRAGMA trusted_schema = ON;"+script)))
	return localDB{conn, t, path}
}

// newOddLocal returns the database of the files in testdata, with reals of any bits.
func newOddLocal(t *testing.T, more string) localDB {
	shop, err := os.ReadFile("testdata/shop.sql")
	check(t, err)
	odd, err := os.ReadFile("testdata/odd.sql")
	check(t, err)
	l := newLocal(t, string(shop)+string(odd)+more+"; BEGIN")
	st, _, err := l.Prepare("INSERT INTO value (v) VALUES (?), (?)")
	check(t, err)
	for r, i := rand.New(rand.NewPCG(1, 2)), 0; i < slowtest.Pick(500, 20_000); i++ {
		check(t, cmp.Or(st.BindFloat(1, math.Float64frombits(r.Uint64())),
			st.BindFloat(2, float64(r.IntN(1e9))/math.Pow10(i%9)), st.Exec()))
	}
	check(t, cmp.Or(st.Close(), l.Exec("COMMIT")))
	return l
}

func (l localDB) export(o ExportOptions) string {
	l.t.Helper()
	file, err := os.ReadFile(l.path)
	check(l.t, cmp.Or(err, os.WriteFile(l.path+".copy", file, 0o600)))
	var out strings.Builder
	_, _, err = Export(l.t.Context(), l.path+".copy", &out, o)
	check(l.t, err)
	return out.String()
}

func (l localDB) listRows(query string) (rows []Values) {
	l.t.Helper()
	st, _, err := l.Prepare(query)
	check(l.t, err)
	defer st.Close()
	for st.Step() {
		rows = append(rows, make(Values, st.ColumnCount()))
		check(l.t, st.Columns(rows[len(rows)-1]...))
	}
	check(l.t, st.Err())
	return rows
}

func (db testDB) listRows(query string) []Values {
	db.t.Helper()
	results, err := Run(db.t.Context(), db, Statement{SQL: query})
	check(db.t, err)
	return results[0].Rows
}

type lister interface{ listRows(query string) []Values }

// probes are the queries that see all of the odd database.
var probes = []string{
	`SELECT type, name, tbl_name, rtrim(sql, char(10)) FROM sqlite_schema
		WHERE name NOT LIKE 'sqlite_stat_' ORDER BY name`,
	"SELECT id, typeof(v), iif(typeof(v) IN ('text', 'blob'), hex(v), v) FROM value",
	`SELECT oid, * FROM "odd ""name""; --"`,
	"SELECT * FROM pair", "SELECT rowid, * FROM sum ORDER BY rowid", "SELECT * FROM hen, eggs",
	"SELECT * FROM log", "SELECT * FROM d1_migrations, post, comment ORDER BY post.id, weight",
	"SELECT * FROM sqlite_sequence ORDER BY name", "SELECT * FROM note_content",
	"SELECT * FROM teas", "SELECT rowid, *, rank FROM stored('tea')", "SELECT * FROM words",
	"SELECT rowid FROM bare('tea')", "SELECT rowid, *, rank FROM note('te*')",
	"SELECT *, rtreecheck('place') FROM place WHERE x0 < 9", "PRAGMA integrity_check",
}

func expectEqual(t *testing.T, got, want lister) {
	t.Helper()
	for _, query := range probes {
		expectRows(t, got, want, query)
	}
}

func expectRows(t *testing.T, got, want lister, query string) {
	t.Helper()
	a, b := got.listRows(query), want.listRows(query)
	if len(a) != len(b) {
		t.Errorf("%s: got %d rows, want %d", query, len(a), len(b))
	}
	for i := range min(len(a), len(b)) {
		if x, y := fmt.Sprintf("%#v", a[i]), fmt.Sprintf("%#v", b[i]); x != y {
			t.Errorf("%s:\ngot  %.300s\nwant %.300s", query, x, y)
			return
		}
	}
}

// gaps are what the .dump of sqlite3 loses: rowids without a column, and text after a NUL.
const gaps = `INSERT INTO value (v) VALUES ('a' || char(0) || 'b');
	INSERT INTO sum (rowid, a, b) VALUES (-3, 0, 0);
	DELETE FROM "odd ""name""; --" WHERE oid = 1`

func TestExportComesBackEqual(t *testing.T) {
	source := newOddLocal(t, gaps)
	text := source.export(ExportOptions{})
	if strings.Contains(text, "zsecret") || strings.Contains(text, fmt.Sprintf("%x", "zsecret")) {
		t.Error("the export has a word of a deleted row")
	}
	other := newLocal(t, text)
	expectEqual(t, other, source)
	expectRows(t, other, source, "SELECT * FROM sqlite_stat1")
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(text, "")
		expectEqual(t, db, source)
	})
}

func TestSchemaAndRowsComeBackEqual(t *testing.T) {
	source := newOddLocal(t, "DROP TRIGGER logs")
	schema := source.export(ExportOptions{NoData: true})
	rows := source.export(ExportOptions{NoSchema: true})
	if strings.Contains(schema, "white") || strings.Contains(rows, "CREATE") {
		t.Error("the schema has rows, or the rows have a schema")
	}
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(schema, "")
		db.expectFile(rows, "")
		expectEqual(t, db, source)
		db.expectFile(source.export(ExportOptions{NoSchema: true, Tables: []string{"bare"}}), "UNIQUE")
	})
}

func TestExportedTablesComeBackEqual(t *testing.T) {
	source := newOddLocal(t, gaps)
	withEmptyDatabase(t, func(db testDB) {
		for _, names := range []string{"comment", "post's", "POST|teas", "note", "note_content", "hen",
			"egg|eggs|log", "stored|words|bare|place", `value|odd "name"; --|pair|sum|d1_migrations`} {
			db.runFile(newFile(source.export(ExportOptions{Tables: strings.Split(names, "|")})))
		}
		expectEqual(t, db, source)
	})
	_, _, err := Export(t.Context(), source.path, nil, ExportOptions{Tables: []string{"posts"}})
	if err == nil || !strings.Contains(err.Error(), `no table "posts"`) {
		t.Errorf("got %v", err)
	}
}

func TestExportSplitsLargeRows(t *testing.T) {
	slowtest.Only(t)
	size := slowtest.Pick(2_200_000, 9_000_000)
	source := newLocal(t, fmt.Sprintf(`CREATE TABLE t (a NOT NULL, b, c); INSERT INTO t VALUES
		(CAST(x'00' || randomblob(%d) AS BLOB), 1, printf('%%.*c', %d, 'é'))`, size, size/2))
	text := source.export(ExportOptions{})
	for line := range strings.Lines(text) {
		if len(line) > size {
			t.Fatalf("a statement has %d bytes", len(line))
		}
	}
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(text, "")
		expectRows(t, db, source, "SELECT * FROM t")
		db.expect("SELECT name FROM sqlite_schema", "[[t]]")
	})
}

func TestExportComesBackThroughSQLite(t *testing.T) {
	slowtest.Only(t)
	if _, err := exec.LookPath("sqlite3"); err != nil {
		t.Skip("it needs the program sqlite3, which the step slow of .ci/run installs")
	}
	source := newOddLocal(t, "DROP INDEX covers") // .dump would write the rows in its order
	c := exec.CommandContext(t.Context(), "sqlite3", "-bail")
	c.Stdin = strings.NewReader(source.export(ExportOptions{}) + ".dump\n")
	c.Stderr = os.Stderr
	text, err := c.Output()
	check(t, err)
	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(string(text), "warning: line")
		expectEqual(t, db, source)
	})
}

// D1 refuses longer statements, and Wrangler removes these words wherever they first occur.
func TestExportSuitsCloudflare(t *testing.T) {
	source := newLocal(t, `CREATE TABLE t (a, b, c, d); INSERT INTO t VALUES
		(randomblob(60000), 1, 2, 3), ('COMMIT;', 'BEGIN TRANSACTION', '', ''),
		(randomblob(20000), randomblob(20000), randomblob(20000), printf('%.*c', 60000, char(39)))`)
	text := source.export(ExportOptions{})
	for line := range strings.Lines(text) {
		if len(line) > 100_000 {
			t.Errorf("a statement has %d bytes", len(line))
		}
	}
	if strings.Count(text, "COMMIT;")+strings.Count(text, "BEGIN TRANSACTION") != 2 {
		t.Error("a value looks like the file's transaction")
	}

	withEmptyDatabase(t, func(db testDB) {
		db.expectFile(text, "")
		expectRows(t, db, source, "SELECT * FROM t")
		db.expect("SELECT name FROM sqlite_schema", "[[t]]")
	})
}
