package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/store/shard"
)

// listTables returns each table, and whether it is virtual.
const listTables = `SELECT name, type = 'virtual' FROM pragma_table_list AS t WHERE schema = 'main'
	AND type <> 'view' AND NOT ` + pagefile.IsShadow + `
	AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`

// database is the copying of one object's database. It implements pagefile.Store.
type database struct {
	*round
	id   actor.ID
	head []byte // SQLite reads it before each page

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
	if err := r.removeRows(id, row.tables); err != nil {
		return err
	}

	d := &database{round: r, id: id, head: head}
	tables, problem := d.copyTables()
	if err := errors.Join(d.failure, context.Cause(r.ctx)); err != nil {
		return err
	}

	if problem == nil {
		row.problem, row.tables = "", tables
		return r.file.exec(`RELEASE object`)
	}
	row.problem, r.file.names = problem.Error(), nil
	return r.file.execAll(`ROLLBACK TO object`, `RELEASE object`)
}

// copyTables returns the tables of the file that have got rows.
func (d *database) copyTables() (filled []string, _ error) {
	conn, err := d.driver.OpenStored(d.ctx, d)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	var names []string
	_, err = conn.Query(listTables, nil, func(_ []string, row []any) error {
		name := asText(row[0])
		if asInt(row[1]) == 0 {
			names = append(names, name)
		} else {
			d.note("the virtual table %q of class %s is left out", name, d.id.Class)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for _, name := range names {
		t, err := d.copyTable(conn, name)
		if err != nil {
			return nil, err
		}
		if t != nil {
			filled = append(filled, t.name)
		}
	}
	return filled, nil
}

// copyTable returns the file's table if that has got rows.
func (d *database) copyTable(conn pagefile.Conn, name string) (t *table, _ error) {
	var insert string
	prepare := func(columns []string) (err error) {
		if t, err = d.findTable(d.id.Class, name, columns, false); err == nil {
			insert, err = d.planInsert(t, columns)
		}
		return d.fail(err)
	}

	var args []any
	columns, err := conn.Query(`SELECT * FROM `+quote(name), nil,
		func(columns []string, row []any) error {
			if t == nil {
				if err := prepare(columns); err != nil {
					return err
				}
			}
			args = append(append(args[:0], d.id.Key), row...)
			return d.fail(d.insert(insert, args...))
		})
	if err != nil {
		return nil, fmt.Errorf("table %q: %w", name, err)
	} else if t != nil {
		return t, nil
	}
	return nil, prepare(columns) // queries may name the columns of an empty table too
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
	page, ok, err := d.reader.Get(append(shard.PagePrefix(d.id.Class, d.id.Key), name...))
	return page, ok, d.fail(err)
}

// WritePages implements pagefile.Store.
func (d *database) WritePages(context.Context, []actor.Entry) error {
	return errors.New("the database is read-only")
}
