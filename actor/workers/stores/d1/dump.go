package d1

import (
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqldump"
	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// dump is what the first pass learns about the statements that programs write into dumps.
//
// sqlite3 declares a virtual table by inserting it into sqlite_schema, and then creates and fills
// the shadow tables in which its module keeps the data. Nobody may write to sqlite_schema, because
// one wrong row there makes a database unreadable. So the declaration runs as the CREATE VIRTUAL
// TABLE that it quotes, and the dump's rows replace those with which the shadow tables begin.
type dump struct {
	hasHeader  bool // it begins as a dump of Wrangler or sqlite3 does
	hasSchema  bool // it declares a virtual table, or creates sqlite_sequence
	fromSQLite bool // it has the header of sqlite3
	unlocks    bool // it has PRAGMA writable_schema
	changes    bool // it does more than add data

	created map[string]creation // the first, by the name of the table or view
	shadows map[string]string   // the virtual table of each shadow table
}

// creation is a statement that creates a table or a view.
type creation struct {
	sqlfile.Statement
	number   int
	declared bool // the file has it as a row of sqlite_schema
}

const sequences = "sqlite_sequence"

func newDump() dump { return dump{created: map[string]creation{}, shadows: map[string]string{}} }

// noteStatement reads the file's next statement.
func (d *dump) noteStatement(number int, s sqlfile.Statement, t sqlfile.Target) {
	create := sqlfile.ReadDeclaration(s.SQL)
	if create != "" {
		s.SQL, t, d.hasSchema = create, sqlfile.FindTarget(create), true
	}
	if v, ok := sqlfile.ParseVirtual(s.SQL); ok {
		for _, ending := range v.ListShadows() {
			d.shadows[v.Table+ending] = v.Table
		}
	}
	switch {
	case t.Table == sequences:
		// Python's iterdump has no header, and clears the table in this form.
		d.hasSchema = d.hasSchema || createsTable(t) || s.SQL == `DELETE FROM "sqlite_sequence"`
	case t.Table == sqldump.PartsTable:
	case createsTable(t):
		if _, ok := d.created[t.Table]; !ok {
			d.created[t.Table] = creation{s, number, create != ""}
		}
	case d.shadows[t.Table] != "":
	case sqlfile.BeginsWith(s.SQL, "PRAGMA defer_foreign_keys = TRUE"):
		d.hasHeader = d.hasHeader || number == 1
	case d.fromSQLite && sqlfile.BeginsWith(s.SQL, "PRAGMA defer_foreign_keys = FALSE"):
	case sqlfile.BeginsWith(s.SQL, turnsKeysOff):
		d.hasHeader, d.fromSQLite = d.hasHeader || number == 1, d.fromSQLite || number == 1
	case sqlfile.BeginsWith(s.SQL, "PRAGMA writable_schema"):
		d.unlocks = true
	case !sqlfile.BeginsWith(s.SQL, "INSERT INTO") && !sqlfile.BeginsWith(s.SQL, "CREATE|ANALYZE"):
		d.changes = true
	}
}

func createsTable(t sqlfile.Target) bool {
	return t.Verb == "CREATE TABLE" || t.Verb == "CREATE VIRTUAL TABLE" || t.Verb == "CREATE VIEW"
}

// hasShadows reports whether the file declares a virtual table, and has the table of its data.
func (d *dump) hasShadows(table string) bool {
	return d.created[table].declared &&
		(d.created[table+"_data"].number > 0 || d.created[table+"_node"].number > 0)
}

// adaptDump returns what to run for a statement, which may be one that only dumps have.
func (e *editor) adaptDump(number int, s sqlfile.Statement) []sqlfile.Statement {
	d, t := &e.dump, sqlfile.FindTarget(s.SQL)
	if e.isDump() && t.Verb == "INSERT" {
		s.SQL = s.SQL[:t.Rest] + sqlfile.SpellInfinities(s.SQL[t.Rest:])
	}
	switch owner := d.shadows[t.Table]; {
	case e.early[number]:
		return nil
	case (d.hasSchema || e.isDump()) && sqlfile.BeginsWith(s.SQL, "PRAGMA writable_schema"):
		e.isUnlocked = sqlfile.BeginsWith(s.SQL, "PRAGMA writable_schema = ON|1|TRUE")
		return nil
	case e.isUnlocked && t.Verb == "INSERT" && d.hasShadows(t.Table):
		return nil // iterdump writes these rows twice, and would index them twice
	case t.Table == sequences:
		return e.adaptSequences(s, t)
	case t.Verb == "CREATE TABLE" && (t.Table == "sqlite_stat1" || t.Table == "sqlite_stat4"):
		s.SQL = "ANALYZE sqlite_schema" // which creates them
	case d.created[owner].declared && t.Verb == "CREATE TABLE":
		s.SQL = "CREATE TABLE IF NOT EXISTS " + s.SQL[t.Name:]
		return append(e.createEarly(owner, number), s) // VACUUM puts it after its shadow tables
	case d.created[owner].declared && t.Verb == "INSERT":
		s.SQL = "REPLACE INTO " + s.SQL[t.Name:]
	case e.isDump() && t.Verb == "INSERT" && t.Table == e.migrations &&
		d.created[t.Table].number == 0:
		// The dump has no schema, so migrations have made it here, and have recorded themselves.
		s.SQL = "INSERT OR IGNORE INTO " + s.SQL[t.Name:]
	case e.isDump() && !createsTable(t) && d.created[t.Table].number > number:
		// Exports may be joined in any order, and Wrangler writes a view after its triggers.
		return append(e.createEarly(t.Table, number), s)
	}
	if create := sqlfile.ReadDeclaration(s.SQL); create != "" {
		s.SQL = create
	}
	return []sqlfile.Statement{s}
}

// createEarly returns the statement that creates a table, if it has yet to run.
func (e *editor) createEarly(table string, number int) []sqlfile.Statement {
	c := e.dump.created[table]
	if c.number < number || e.early[c.number] {
		return nil
	}
	e.early[c.number] = true
	return []sqlfile.Statement{c.Statement}
}

// adaptSequences creates sqlite_sequence before its first use. No statement may do that, and a dump
// has the table even if its last AUTOINCREMENT table was dropped, or comes later.
func (e *editor) adaptSequences(s sqlfile.Statement, t sqlfile.Target) (all []sqlfile.Statement) {
	if !e.hasSequences {
		e.hasSequences = true
		all = listStatements("CREATE TABLE _cf_sequence (id INTEGER PRIMARY KEY AUTOINCREMENT)",
			"DROP TABLE _cf_sequence")
	}
	if t.Verb == "CREATE TABLE" {
		return all
	}
	return append(all, s)
}

// suggestImport returns the other way in, if it would get a failed file further.
func (d *dump) suggestImport(db actor.Ref, err error) string {
	_, explained := err.(refusal)
	text := err.Error()
	switch {
	case !d.unlocks && (!d.fromSQLite || d.changes):
	case explained && !hasCode(err, codeSQL), !explained && !strings.HasPrefix(text, "line "):
	case len(d.created) == 0 && !d.unlocks: // it adds rows to a database that must stay
	case strings.Contains(text, "already exists"), strings.Contains(text, "no such module"):
	default:
		return fmt.Sprintf("; if you have the database as a SQLite file, use `import --db FILE %s`",
			db.ID())
	}
	return ""
}
