package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// listTables returns each table, whether it is virtual, and its definition. The definition includes
// the indexes, because SQLite may read the rows from one of them.
const listTables = `SELECT name, type = 'virtual',
	(SELECT group_concat(rootpage || quote(sql)) FROM sqlite_schema
		WHERE tbl_name = t.name COLLATE NOCASE)
	FROM pragma_table_list AS t WHERE schema = 'main'
	AND type <> 'view' AND NOT ` + pagefile.IsShadow + `
	AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`

// database is the copying of one object's database. It implements pagefile.Store.
type database struct {
	*round
	id    actor.ID
	shown actor.ID // see fileID
	head  []byte   // SQLite reads it before each page

	isStaged bool         // staged pages hide others, and fingerprints do not cover them
	reading  *fingerprint // of the table that is being read, if any
	ahead    window

	// failure is an error of the state or of the file. It ends the round. Any other error is the
	// fault of this database, and must not keep the others from being copied.
	failure error
}

// copyDatabase replaces the rows from an object's database. If that cannot be read, the earlier
// rows stay, and row gets the cause.
func (r *round) copyDatabase(id actor.ID, head []byte, row *objectRow) error {
	if err := r.file.exec(`SAVEPOINT object`); err != nil {
		return err
	}

	d := &database{round: r, id: id, shown: fileID(id), head: head}
	tables, problem := d.copyTables()
	if err := errors.Join(d.failure, context.Cause(r.ctx)); err != nil {
		return err
	}

	if problem == nil {
		emptied := slices.DeleteFunc(row.tables, func(t string) bool {
			return slices.Contains(tables, t)
		})
		if err := r.removeRows(id, emptied); err != nil {
			return err
		}
		row.problem, row.tables = "", tables
		return r.file.exec(`RELEASE object`)
	}
	row.problem, r.file.names = problem.Error(), nil
	return r.file.execAll(`ROLLBACK TO object`, `RELEASE object`)
}

// copyTables returns the tables of the file that have rows of the database.
func (d *database) copyTables() (filled []string, _ error) {
	conn, err := d.driver.OpenStored(d.ctx, d)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	pages := pagefile.New(d.ctx, d)
	if err := pages.BeginAt(d.head); err != nil {
		return nil, err
	}
	d.isStaged = pages.Staged()

	var names, definitions []string
	_, err = conn.Query(listTables, nil, func(_ []string, row []any) error {
		name := asText(row[0])
		if asInt(row[1]) == 0 {
			names = append(names, name)
			definitions = append(definitions, asText(row[2]))
		} else {
			d.note("the virtual table %q of class %s is left out", name, d.shown.Class)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for i, name := range names {
		t, err := d.copyTable(conn, name, definitions[i])
		if err != nil {
			return nil, fmt.Errorf("table %q: %w", name, err)
		}
		if t != nil {
			filled = append(filled, t.name)
		}
	}
	return filled, nil
}

// copyTable returns the file's table, unless the database has no rows for it.
func (d *database) copyTable(conn pagefile.Conn, name, definition string) (*table, error) {
	query := `SELECT * FROM ` + quote(name)
	columns, err := conn.Query(query+` LIMIT 0`, nil, nil)
	if err != nil {
		return nil, err
	}
	t, err := d.findTable(d.shown.Class, name, columns, false)
	if err != nil {
		return nil, d.fail(err)
	}
	if unchanged, err := d.isUnchanged(t, definition); unchanged || err != nil {
		return t, d.fail(err)
	}

	// No earlier query has read a page of this table, so SQLite's cache hides none from Page.
	d.reading = newFingerprint(definition)
	defer func() { d.reading = nil }()

	var hasRows bool
	var unreadable error
	inserted, err := d.replaceRows(t, d.shown.Key, columns, func(yield func([]any) error) error {
		_, unreadable = conn.Query(query, nil, func(_ []string, row []any) error {
			hasRows = true
			return d.fail(yield(row))
		})
		return unreadable
	})
	d.result.Rows += inserted
	if unreadable != nil {
		return nil, unreadable
	}
	if err != nil || !hasRows {
		return nil, d.fail(err)
	}
	return t, d.fail(d.storeFingerprint(t, d.reading))
}

// fail returns an error of the state or of the file, and remembers it.
func (d *database) fail(err error) error {
	if d.failure == nil && !errors.Is(err, errTooWide) {
		d.failure = err
	}
	return err
}

// Page implements pagefile.Store.
func (d *database) Page(_ context.Context, name string) ([]byte, bool, error) {
	if name == pagefile.HeadKey {
		return d.head, true, nil
	}
	page, ok, err := d.read(name)
	if d.reading != nil {
		d.reading.add([]byte(name), page, ok)
	}
	return page, ok, d.fail(err)
}

// WritePages implements pagefile.Store.
func (d *database) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}
