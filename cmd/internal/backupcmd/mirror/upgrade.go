package mirror

import (
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/admin/value"
)

// resetDerived creates the tables that 0.5.0 does not know, and empties those that its rounds leave
// stale. _mirror_derived has the round in which they were last maintained.
var resetDerived = []string{
	`CREATE TABLE IF NOT EXISTS _mirror_derived (round INTEGER)`,
	`CREATE TABLE IF NOT EXISTS _mirror_views (name TEXT, class TEXT PRIMARY KEY)`,
	`CREATE TABLE IF NOT EXISTS _mirror_classes (class TEXT PRIMARY KEY, worker TEXT, export TEXT,
		deleted INTEGER)`,
	`CREATE TABLE IF NOT EXISTS _mirror_plain (_object TEXT, key, value, PRIMARY KEY (_object, key))`,
	`CREATE TABLE IF NOT EXISTS _mirror_fingerprints (table_name TEXT, object TEXT, slots BLOB,
		sum INTEGER, PRIMARY KEY (table_name, object))`,
	`DELETE FROM _mirror_plain`,
	`DELETE FROM _mirror_fingerprints`,
	`DELETE FROM _mirror_derived`,
	`INSERT INTO _mirror_derived SELECT max(round) FROM _mirror`,
}

// upgrade completes a file whose last round was one of an earlier release. It reads only the file,
// and marks no object as changed, so loaders continue.
func (r *round) upgrade() error {
	if err := r.file.execAll(createFacets, createFacetErrors); err != nil {
		return err
	}
	if current, err := r.file.isDerivedCurrent(); current || err != nil {
		return err
	}

	return r.file.transact(func() error {
		if err := r.file.execAll(resetDerived...); err != nil {
			return err
		}
		for _, step := range []func(class, storage string) error{
			r.addPlainView, r.derivePlainValues, r.unlistAliases} {
			if err := r.file.eachStorage(step); err != nil {
				return err
			}
		}
		return nil
	})
}

func (f *file) isDerivedCurrent() (bool, error) {
	v, err := f.queryRow(`SELECT 1 FROM sqlite_schema WHERE name = '_mirror_derived'`)
	if v != nil {
		v, err = f.queryRow(`SELECT 1 FROM _mirror_derived WHERE round = ?`, f.round)
	}
	return v != nil, err
}

// eachStorage calls fn with the storage's table of each class.
func (f *file) eachStorage(fn func(class, storage string) error) error {
	rows, err := f.queryRows(`SELECT class, name FROM _tables WHERE source IS NULL ORDER BY rowid`)
	for _, row := range rows {
		if err := fn(asText(row[0]), asText(row[1])); err != nil {
			return err
		}
	}
	return err
}

func (r *round) derivePlainValues(class, storage string) error {
	query := `SELECT _object, key, value FROM ` + quote(storage) + ` WHERE instr(value, ?)`
	_, err := r.file.conn.Query(query, []any{specialMark}, func(_ []string, row []any) error {
		id := actor.ID{Class: class, Key: asText(row[0])}
		stored, err := value.Parse([]byte(asText(row[2])))
		if err != nil {
			return fmt.Errorf("cannot read the key %q of %v: %w", row[1], id, err)
		}
		return r.file.exec(`INSERT INTO _mirror_plain VALUES (?, ?, ?)`,
			id.String(), row[1], r.plainJSON(id, stored))
	})
	return err
}
