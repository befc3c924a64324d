package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

func init() { pagefile.SetOpener(openLocal) }

// localFile implements pagefile.Local.
type localFile struct{ *sqlite3.Conn }

// localSetup also folds a write-ahead log into the file. A dump has its rows in any order, so
// foreign keys are off.
const localSetup = `PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF;
	PRAGMA journal_mode = OFF; PRAGMA foreign_keys = OFF; PRAGMA trusted_schema = ON;
	PRAGMA temp_store = FILE; PRAGMA page_size = 4096; BEGIN`

func openLocal(ctx context.Context, path string) (pagefile.Local, error) {
	conn, err := sqlite3.OpenFlags(path, sqlite3.OPEN_READWRITE|sqlite3.OPEN_CREATE)
	if err != nil {
		return nil, err
	}
	conn.SetInterrupt(ctx)
	(&engine{conn: conn}).allowQuotedText()
	if err := cmp.Or(registerModules(conn), conn.Exec(localSetup),
		conn.SetAuthorizer(authorizeDump)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return localFile{conn}, nil
}

// authorizeDump keeps a dump within its own file and within one transaction.
func authorizeDump(action sqlite3.AuthorizerActionCode,
	name, value, _, _ string) sqlite3.AuthorizerReturnCode {
	switch {
	case action == sqlite3.AUTH_TRANSACTION && name != "ROLLBACK",
		action == sqlite3.AUTH_PRAGMA && strings.HasSuffix(strings.ToLower(name), "foreign_keys"):
		return sqlite3.AUTH_IGNORE
	case action == sqlite3.AUTH_ATTACH, action == sqlite3.AUTH_TRANSACTION,
		action == sqlite3.AUTH_SAVEPOINT, action == sqlite3.AUTH_PRAGMA && value != "":
		return sqlite3.AUTH_DENY
	}
	return sqlite3.AUTH_OK
}

func (f localFile) Run(statements string) error {
	if strings.ContainsRune(statements, 0) { // SQLite would ignore the rest
		return errors.New("it has a NUL character; write that as char(0)")
	}
	return f.Exec(statements)
}

func (f localFile) Finish() (warnings []string, _ error) {
	if err := cmp.Or(f.SetAuthorizer(nil), f.Exec("COMMIT")); err != nil {
		return nil, err
	}
	if verdict, err := f.queryText("PRAGMA quick_check(1)"); err != nil || verdict != "ok" {
		return nil, fmt.Errorf("the database is damaged: %w; copy it again while nothing writes "+
			"to it", cmp.Or(err, errors.New(strings.ReplaceAll(verdict, "\n", " "))))
	}

	// Only a file from workerd has these two tables.
	found, errKeys := f.queryText("SELECT 1 FROM _cf_KV")
	at, errAlarm := f.queryText("SELECT value FROM _cf_METADATA WHERE key = 1")
	if err := cmp.Or(unlessMissing(errKeys), unlessMissing(errAlarm)); err != nil {
		return nil, err
	}
	if found != "" {
		return nil, errors.New("its table _cf_KV has keys in a format that only Cloudflare " +
			"reads; move the object as in cmd/workers/moving.md, or drop that table to import " +
			"only the others")
	}
	if at != "" {
		warnings = append(warnings, "the alarm in the table _cf_METADATA is not imported")
	}
	cleanup := "DROP TABLE IF EXISTS _cf_KV; DROP TABLE IF EXISTS _cf_METADATA;"
	size, err := f.queryText("PRAGMA page_size")
	if size != fmt.Sprint(pagefile.PageSize) {
		cleanup += "VACUUM"
	}
	return warnings, cmp.Or(err, f.Exec(cleanup))
}

var _ pagefile.Scrubber = localFile{}

// mergeIndexes makes the statements that rid each FTS5 index of the words of deleted rows.
const mergeIndexes = `SELECT group_concat(
		format('INSERT INTO "%w" ("%w") VALUES (''optimize'')', name, name), ';')
	FROM pragma_table_list WHERE type = 'virtual'
	AND name || '_idx' IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')`

// Scrub leaves out free pages and the gaps within pages, where deleted rows stay readable. Unlike a
// plain VACUUM, VACUUM INTO keeps all rowids.
//
// It refuses a damaged database. VACUUM would silently drop the pages that nothing leads to, and
// with them the rows that sqlite3's .recover can rescue.
func (f localFile) Scrub(path string) error {
	err := cmp.Or(f.SetAuthorizer(nil), f.Exec("PRAGMA ignore_check_constraints = ON"))
	if err != nil {
		return err
	}
	if verdict, err := f.queryText("PRAGMA quick_check(1)"); err != nil || verdict != "ok" {
		return cmp.Or(err, errors.New("the database is damaged"))
	}

	merges, err := f.queryText(mergeIndexes)
	if err = cmp.Or(err, f.Exec(merges)); err != nil {
		return err
	}
	// It has samples of old rows. Only ANALYZE creates the table.
	if err := unlessMissing(f.Exec("DELETE FROM sqlite_stat4")); err != nil {
		return err
	}
	if err := f.Exec("COMMIT"); err != nil {
		return err
	}
	return f.Exec("VACUUM INTO " + sqlite3.Quote(path))
}

// unlessMissing drops the error of a statement whose table does not exist, but not a failed read.
func unlessMissing(err error) error {
	if errors.Is(err, sqlite3.ERROR) {
		return nil
	}
	return err
}

// queryText returns the first value of a query, or "" if it has no rows.
func (f localFile) queryText(query string) (string, error) {
	st, _, err := f.Prepare(query)
	if err != nil {
		return "", err
	}
	defer st.Close()
	if !st.Step() {
		return "", st.Err()
	}
	return st.ColumnText(0), nil
}
