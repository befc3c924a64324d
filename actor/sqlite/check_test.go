package sqlite_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/ext/rtree"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// checkedSchema has the table account in page 2 and below, and each kind of table and index.
const checkedSchema = `CREATE TABLE account (id INTEGER PRIMARY KEY, owner TEXT, note TEXT);
	CREATE INDEX by_owner ON account (owner);
	WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 20)
		INSERT INTO account SELECT i, 'owner' || i, printf('%.900c', 'x') FROM c;
	CREATE INDEX by_length ON account (length(note)) WHERE note LIKE 'X%';
	CREATE VIRTUAL TABLE search USING fts5 (text);
	INSERT INTO search VALUES ('green tea');
	CREATE VIRTUAL TABLE stale USING fts5 (owner, content = account);
	CREATE VIRTUAL TABLE place USING rtree (id, x0, x1);
	INSERT INTO place VALUES (1, 2, 3);
	CREATE TABLE price (n CHECK (n > 0));
	PRAGMA ignore_check_constraints = ON;
	INSERT INTO price VALUES (-1);`

// buildFile returns a database that a program with its own function and collation has written.
func buildFile(t *testing.T, statements string) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	conn, err := sqlite3.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	one := func(ctx sqlite3.Context, _ ...sqlite3.Value) { ctx.ResultInt(1) }
	err = errors.Join(fts5.Register(conn), rtree.Register(conn),
		conn.CreateFunction("own", 1, sqlite3.DETERMINISTIC|sqlite3.INNOCUOUS, one),
		conn.CreateCollation("backwards", func(a, b []byte) int { return bytes.Compare(b, a) }),
		conn.Exec("PRAGMA synchronous = OFF; PRAGMA page_size = 4096;"+statements), conn.Close())
	if err != nil {
		t.Fatal(err)
	}

	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

var errCheckedRead = errors.New("the read has failed")

// checkedPages is a stored file whose read number failAt fails.
type checkedPages struct {
	pagefile.Store
	pages         map[string][]byte
	reads, failAt int
}

func storeFile(t *testing.T, file []byte) *checkedPages {
	t.Helper()
	s := &checkedPages{pages: map[string][]byte{}}
	for e, err := range pagefile.Split(bytes.NewReader(file), int64(len(file)), false) {
		if err != nil {
			t.Fatal(err)
		}
		s.pages[e.Key] = hosting.SharedBytes(e.Value)
	}
	return s
}

func (s *checkedPages) Page(_ context.Context, key string) ([]byte, bool, error) {
	if s.reads++; s.reads == s.failAt {
		return nil, false, errCheckedRead
	}
	page, ok := s.pages[key]
	return page, ok, nil
}

func (s *checkedPages) check(t *testing.T) ([]string, error) {
	driver, err := pagefile.FindDriver()
	if err != nil {
		t.Fatal(err)
	}
	s.reads = 0
	return driver.Check(t.Context(), s)
}

func TestCheckPassesAnIntactDatabase(t *testing.T) {
	if problems, err := storeFile(t, buildFile(t, checkedSchema)).check(t); len(problems) > 0 ||
		err != nil {
		t.Errorf("got %q, %v", problems, err)
	}
}

func TestCheckFindsDamage(t *testing.T) {
	page := func(file []byte, n int) []byte {
		return file[(n-1)*pagefile.PageSize : n*pagefile.PageSize]
	}
	for name, c := range map[string]struct {
		statements string
		harm       func(file []byte)
		want       string
	}{
		"a page in another's place": {"", func(f []byte) { copy(page(f, 5), page(f, 4)) }, "order"},
		"an empty page":             {"", func(f []byte) { clear(page(f, 2)) }, "page 2"},
		"the schema":                {"", func(f []byte) { clear(page(f, 1)[100:]) }, "malformed"},
		"the header":                {"", func(f []byte) { clear(f[:16]) }, "not a database"},
		"an index": {"", func(f []byte) {
			copy(page(f, 3), bytes.Replace(page(f, 3), []byte("owner9"), []byte("ownerZ"), 1))
		}, "by_owner"},
		"a search index": {"UPDATE search_content SET c0 = 'coffee'", func([]byte) {}, "search"},
		"an R-tree":      {"DELETE FROM place_rowid", func([]byte) {}, "place"},
	} {
		file := buildFile(t, checkedSchema+c.statements)
		c.harm(file)
		problems, err := storeFile(t, file).check(t)
		if err != nil || !strings.Contains(strings.Join(problems, "\n"), c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, problems, err, c.want)
		}
	}
}

func TestCheckTakesNoFailedReadForDamage(t *testing.T) {
	s := storeFile(t, buildFile(t, checkedSchema))
	if _, err := s.check(t); err != nil {
		t.Fatal(err)
	}

	for i := range s.reads {
		s.failAt = i + 1
		if problems, err := s.check(t); len(problems) > 0 || !errors.Is(err, errCheckedRead) {
			t.Fatalf("read %d fails: got %q, %v", s.failAt, problems, err)
		}
	}
}

// Only an imported file can name those. It is neither damaged nor known to be intact.
func TestCheckCannotJudgeUnknownFunctionsAndCollations(t *testing.T) {
	for key, want := range map[string]string{"own(owner)": "own",
		"owner COLLATE backwards": "backwards"} {
		file := buildFile(t, checkedSchema+"CREATE INDEX foreign_index ON account ("+key+")")
		problems, err := storeFile(t, file).check(t)
		if len(problems) > 0 || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q, %v", key, problems, err)
		}
	}
}
