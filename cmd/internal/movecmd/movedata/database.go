package movedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/ext/rtree"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
)

// The rows have passed their constraints in the old home, or exist in spite of them.
const setup = `PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF;
	PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; PRAGMA trusted_schema = ON;
	PRAGMA temp_store = FILE; PRAGMA page_size = 4096`

// internal matches the names that dump.js leaves out.
var internal = regexp.MustCompile(`^(_?_cf_|__miniflare|sqlite_|` + nameRecord + `$)`)

// openDatabase opens a scratch file by its absolute path.
func openDatabase(ctx context.Context, path string) (*sqlite3.Conn, error) {
	conn, err := sqlite3.OpenFlags(path, sqlite3.OPEN_READWRITE)
	if err != nil {
		return nil, err
	}
	conn.SetInterrupt(ctx)
	// As on Cloudflare. Config fails only for unknown settings.
	_, _ = conn.Config(sqlite3.DBCONFIG_DQS_DML, true)
	_, _ = conn.Config(sqlite3.DBCONFIG_DQS_DDL, true)
	if err := cmp.Or(fts5.Register(conn), rtree.Register(conn), conn.Exec(setup)); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func query(conn *sqlite3.Conn, text string, visit func(*sqlite3.Stmt)) error {
	st, _, err := conn.Prepare(text)
	if err != nil {
		return err
	}
	defer st.Close()
	for st.Step() {
		visit(st)
	}
	return st.Err()
}

func quoteNames(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sqlite3.QuoteIdentifier(name)
	}
	return strings.Join(quoted, ", ")
}

// AddDatabase adds a SQLite file, in the way that Download.Summarize adds the same from pages.
func (s *Summary) AddDatabase(ctx context.Context, path string) error {
	conn, err := openDatabase(ctx, path)
	if err != nil {
		return err
	}
	defer conn.Close()

	var tables []oldhome.Definition
	hasRowID := map[string]bool{}
	err = query(conn, `SELECT iif(s.type = 'table', l.type, s.type), s.name, s.sql, NOT l.wr
		FROM sqlite_schema s LEFT JOIN pragma_table_list l ON l.schema = 'main' AND l.name = s.name
		WHERE s.sql NOT NULL`, func(st *sqlite3.Stmt) {
		def := oldhome.Definition{Type: st.ColumnText(0), Name: st.ColumnText(1),
			SQL: st.ColumnText(2)}
		if internal.MatchString(def.Name) && def.Name != sequences {
			return
		}
		s.addDefinition(def)
		if def.Type == "table" || def.Type == "shadow" {
			tables = append(tables, def)
			hasRowID[def.Name] = st.ColumnBool(3)
		}
	})

	for i := 0; err == nil && i < len(tables); i++ {
		err = s.addTable(conn, tables[i], hasRowID[tables[i].Name])
	}
	return err
}

func (s *Summary) addTable(conn *sqlite3.Conn, table oldhome.Definition, hasRowID bool) error {
	var columns []string
	aliases := []string{"_rowid_", "rowid", "oid"}
	err := query(conn, "SELECT name, hidden FROM pragma_table_xinfo("+sqlite3.Quote(table.Name)+")",
		func(st *sqlite3.Stmt) {
			name := st.ColumnText(0)
			aliases = slices.DeleteFunc(aliases, func(a string) bool { return strings.EqualFold(a, name) })
			if !st.ColumnBool(1) {
				columns = append(columns, name)
			}
		})
	if err != nil {
		return err
	}
	if hasRowID && len(aliases) > 0 {
		columns = slices.Insert(columns, 0, aliases[0])
	}

	var record []byte
	return query(conn, "SELECT "+quoteNames(columns)+" FROM "+sqlite3.QuoteIdentifier(table.Name),
		func(st *sqlite3.Stmt) {
			record = record[:0]
			for i := range columns {
				record = readCell(st, i).appendTo(record)
			}
			s.addRow(table.Name, table.Type, record)
		})
}

// WriteDatabase fills the empty file at an absolute path. It stays empty if there is no database.
func (d Download) WriteDatabase(ctx context.Context, path string) error {
	var b builder
	defer func() { b.conn.Close() }()

	for c, err := range d.contents() {
		if err != nil {
			return err
		}
		if b.conn == nil {
			if len(c.Schema) == 0 {
				return nil
			}
			if b.conn, err = openDatabase(ctx, path); err != nil {
				return err
			}
			if err := b.createTables(c.Schema); err != nil {
				return err
			}
		}

		for _, rows := range c.Tables {
			if rows.Name == sequences {
				b.sequences = append(b.sequences, rows)
			} else if err := b.insertRows(rows); err != nil {
				return err
			}
		}
	}
	if b.conn == nil {
		return nil
	}
	return b.finish()
}

// builder writes one database. Triggers come last, so that they do not fire.
type builder struct {
	conn      *sqlite3.Conn
	schema    []oldhome.Definition
	sequences []oldhome.Rows // the counters of AUTOINCREMENT, which inserts would change
}

// define runs a definition. That is one CREATE statement, so it reaches no other file.
func (b *builder) define(def oldhome.Definition) error {
	if !strings.HasPrefix(def.SQL, "CREATE ") {
		return fmt.Errorf("the definition of %q is %.40q", def.Name, def.SQL)
	}
	st, _, err := b.conn.Prepare(def.SQL)
	if err == nil {
		err = cmp.Or(st.Exec(), st.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot create %q: %w", def.Name, explainTorn(err))
	}
	return nil
}

func (b *builder) createTables(schema []oldhome.Definition) error {
	b.schema = schema
	if err := b.conn.Exec("BEGIN"); err != nil {
		return err
	}
	for _, def := range schema {
		var err error
		if def.Name == sequences { // no statement may create it
			err = b.conn.Exec("CREATE TABLE _cf_ (n INTEGER PRIMARY KEY AUTOINCREMENT); DROP TABLE _cf_")
		} else if def.Type == "table" || def.Type == "virtual" {
			err = b.define(def)
		}
		if err != nil {
			return err
		}
	}

	// A module writes the first rows of its shadow tables by the commit. The old home's replace them.
	err := b.conn.Exec("COMMIT; BEGIN")
	for _, def := range schema {
		if def.Type == "shadow" {
			err = cmp.Or(err, b.conn.Exec("DELETE FROM "+sqlite3.QuoteIdentifier(def.Name)))
		}
	}
	return err
}

func (b *builder) insertRows(rows oldhome.Rows) error {
	st, _, err := b.conn.Prepare(fmt.Sprintf("INSERT OR ABORT INTO %s (%s) VALUES (%s)",
		sqlite3.QuoteIdentifier(rows.Name), quoteNames(rows.Columns),
		strings.TrimSuffix(strings.Repeat("?,", len(rows.Columns)), ",")))
	if err != nil {
		return err
	}
	defer st.Close()

	for _, row := range rows.Rows {
		for i, v := range row {
			c, err := parseCell(v)
			if err = cmp.Or(err, c.bind(st, i+1)); err != nil {
				return err
			}
		}
		if err := st.Exec(); err != nil {
			return fmt.Errorf("table %q: %w", rows.Name, explainTorn(err))
		}
	}
	return nil
}

func (b *builder) finish() error {
	for _, def := range b.schema {
		var err error
		if def.Name == sequences {
			err = b.conn.Exec("DELETE FROM " + sequences)
		} else if def.Type == "index" || def.Type == "view" {
			err = b.define(def)
		}
		if err != nil {
			return err
		}
	}
	for _, rows := range b.sequences {
		if err := b.insertRows(rows); err != nil {
			return err
		}
	}
	for _, def := range b.schema {
		if def.Type == "trigger" {
			if err := b.define(def); err != nil {
				return err
			}
		}
	}
	return b.conn.Exec("COMMIT")
}

func explainTorn(err error) error {
	if errors.Is(err, sqlite3.CONSTRAINT) {
		return fmt.Errorf("%w; it has changed during its download, so stop the traffic and run "+
			"`move download --again`", err)
	}
	return err
}
