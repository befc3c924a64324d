package d1

import (
	"slices"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// outline is the result of the first pass over a file. Statements are numbered from 1.
type outline struct {
	statements int
	rebuilds   rebuilds
	cascades   cascades
	dump       dump
	migrations string             // their table, folded
	notUTF8    *sqlfile.Statement // the first such one
}

// outlineFile reads a file. With an error it returns what it has learnt so far.
func outlineFile(f File) (*outline, error) {
	o := &outline{dump: newDump(), migrations: sqlfile.Fold(f.MigrationsTable)}
	r, err := f.Open()
	if err != nil {
		return o, err
	}
	defer r.Close()
	for s, err := range readStatements(r) {
		if err != nil {
			return o, err
		}
		o.statements++
		t := sqlfile.FindTarget(s.SQL)
		o.dump.noteStatement(o.statements, s, t)
		o.rebuilds.noteStatement(o.statements, s.SQL)
		o.cascades.noteStatement(o.statements, s.SQL, t)
		if s.NotUTF8 != nil && o.notUTF8 == nil {
			o.notUTF8 = &s
		}
	}
	if o.isDump() {
		o.cascades = cascades{}
	} else if o.notUTF8 != nil { // a person has written it, and saved it in another encoding
		return o, o.notUTF8.NotUTF8
	}
	return o, nil
}

// isDump reports whether the file has the marks of a dump, and only adds data. Such a file may fill
// a table before it creates the parent table or its unique index, which SQLite refuses even with
// deferred foreign keys. So it runs with them off, and the commit checks them. Other files may rely
// on cascades.
func (o *outline) isDump() bool { return (o.dump.hasHeader || o.dump.hasSchema) && !o.dump.changes }

// editor is the second pass over a file.
type editor struct {
	*outline
	early        map[int]bool // the statements that have run before their turn
	hasSequences bool         // the table sqlite_sequence is known to exist
	isUnlocked   bool         // after PRAGMA writable_schema = ON
}

func (o *outline) newEditor() *editor { return &editor{outline: o, early: map[int]bool{}} }

// editStatement returns what to run for the file's next statement.
func (e *editor) editStatement(number int, s sqlfile.Statement) []sqlfile.Statement {
	all := e.adaptDump(number, s)
	switch {
	case e.rebuilds.unguarded[number]:
		return slices.Concat(listStatements(turnsKeysOff), all, listStatements(turnsKeysOn))
	case e.cascades.applyTo(number):
		// Switching deferral off forgets the violations that SQLite has counted. Statements without
		// foreign keys may still repair them, and the commit checks all rows.
		return slices.Concat(listStatements(turnsKeysOn, defersKeys), all,
			listStatements("PRAGMA defer_foreign_keys = OFF", defersKeys, turnsKeysOff))
	}
	return all
}

// listStatements returns statements that have no line in the file.
func listStatements(texts ...string) (all []sqlfile.Statement) {
	for _, text := range texts {
		all = append(all, sqlfile.Statement{SQL: text})
	}
	return all
}
