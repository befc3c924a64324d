package mirror

import (
	"fmt"
	"slices"
	"strings"
)

const (
	objectColumn = "_object"
	storageTable = "_storage"
	maxColumns   = 2000 // SQLite's limit
)

// catalog maps the names in objects to those in the file. _tables and _columns keep it, so a name
// never changes its meaning.
type catalog struct {
	tables map[source]*table
}

// source is a table as the objects of a class know it.
type source struct {
	class     string
	name      string // folded
	isStorage bool
}

// table is a table of the file.
type table struct {
	name    string
	columns map[string]string // by their folded names in objects
	taken   map[string]bool   // the folded names in the file
}

func newTable(name string) *table {
	return &table{name, map[string]string{}, map[string]bool{objectColumn: true}}
}

// fold returns one text for all names that SQLite takes as equal. It knows only the case of ASCII.
func fold(name string) string {
	b := []byte(name)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}

// chooseName returns wanted, or the first of wanted_2, wanted_3 and so on that is free.
func chooseName(wanted string, isTaken func(string) (bool, error)) (string, error) {
	wanted = strings.ToValidUTF8(wanted, "\uFFFD") // most readers refuse any other name
	for name, n := wanted, 2; ; name, n = fmt.Sprintf("%s_%d", wanted, n), n+1 {
		if taken, err := isTaken(name); !taken || err != nil {
			return name, err
		}
	}
}

func (f *file) loadCatalog() error {
	tables, err := f.queryRows(`SELECT name, class, source FROM _tables`)
	if err != nil {
		return err
	}
	columns, err := f.queryRows(`SELECT table_name, name, source FROM _columns`)
	if err != nil {
		return err
	}

	c, byName := &catalog{map[source]*table{}}, map[string]*table{}
	for _, row := range tables {
		t := newTable(asText(row[0]))
		c.tables[source{asText(row[1]), fold(asText(row[2])), row[2] == nil}] = t
		byName[t.name] = t
	}
	for _, row := range columns {
		if t := byName[asText(row[0])]; t != nil {
			t.columns[fold(asText(row[2]))] = asText(row[1])
			t.taken[fold(asText(row[1]))] = true
		}
	}
	f.names = c
	return nil
}

// findTable returns the file's table for one of a class, and creates it if there is none.
//
// A keyed table comes from the storage, and its rows are also found by their first column. Only
// such a table gets the name storageTable.
func (r *round) findTable(class, name string, columns []string, isKeyed bool) (*table, error) {
	if r.file.names == nil {
		if err := r.file.loadCatalog(); err != nil {
			return nil, err
		}
	}
	isStorage := isKeyed && name == storageTable
	key, stored := source{class, fold(name), false}, any(name)
	if isStorage {
		key, stored = source{class: class, isStorage: true}, nil
	}
	if t := r.file.names.tables[key]; t != nil {
		return t, nil
	}

	chosen, err := r.nameTable(class, name, isStorage)
	if err != nil {
		return nil, err
	}

	t := newTable(chosen)
	r.file.names.tables[key] = t
	if err := r.file.exec(`INSERT INTO _tables VALUES (?, ?, ?)`, chosen, class, stored); err != nil {
		return nil, err
	}
	if err := r.createTable(t, columns, isKeyed); err != nil || !isStorage {
		return t, err
	}
	return t, r.addPlainView(class, t.name)
}

// nameTable chooses the name of a table or a view in the file.
func (r *round) nameTable(class, name string, isStorage bool) (string, error) {
	usual := class + "." + name
	wanted := usual
	if strings.HasPrefix(fold(wanted), "sqlite_") { // SQLite keeps those for itself
		wanted = "_" + wanted
	}
	chosen, err := chooseName(wanted, func(try string) (bool, error) {
		if !isStorage && fold(try) == fold(class+"."+storageTable) {
			return true, nil
		}
		row, err := r.file.queryRow(`SELECT 1 FROM sqlite_schema WHERE name = ? COLLATE NOCASE`, try)
		return row != nil, err
	})
	if err != nil {
		return "", err
	}
	if chosen != usual {
		r.note("the table %q of class %s is named %q in the file", name, class, chosen)
	}
	return chosen, nil
}

// createTable creates a table with an index by object. Its columns have no type, or SQLite would
// convert values.
func (r *round) createTable(t *table, columns []string, isKeyed bool) error {
	defined := []string{objectColumn + " TEXT"}
	for _, column := range columns {
		name, err := r.nameColumn(t, column, nil)
		if err != nil {
			return err
		}
		defined = append(defined, quote(name))
	}

	indexed := objectColumn
	if isKeyed {
		indexed += ", " + defined[1]
	}
	return r.file.execAll(
		fmt.Sprintf(`CREATE TABLE %s (%s)`, quote(t.name), strings.Join(defined, ", ")),
		fmt.Sprintf(`CREATE INDEX %s ON %s (%s)`, quote("_mirror_"+t.name), quote(t.name), indexed))
}

var errTooWide = fmt.Errorf("with those of other objects, it has more than %d columns",
	maxColumns-1)

// mapColumns returns the quoted names of columns in the file. It adds those that the table lacks.
func (r *round) mapColumns(t *table, columns []string) (names []string, _ error) {
	for _, column := range columns {
		name, ok := t.columns[fold(column)]
		if !ok {
			var err error
			if name, err = r.addColumn(t, column); err != nil {
				return nil, err
			}
		}
		names = append(names, quote(name))
	}
	return names, nil
}

// rowidNames are those that SQLite allows only for the columns with which a table is created.
var rowidNames = []string{"rowid", "oid", "_rowid_"}

// rowid returns a name for the rowid, or "" if columns have all of them.
func (t *table) rowid() string {
	for _, name := range rowidNames {
		if !t.taken[name] {
			return name
		}
	}
	return ""
}

func (r *round) addColumn(t *table, column string) (string, error) {
	name, err := r.nameColumn(t, column, rowidNames)
	if err != nil {
		return "", err
	}
	return name, r.file.exec(fmt.Sprintf(`ALTER TABLE %s ADD COLUMN %s`, quote(t.name), quote(name)))
}

// nameColumn chooses the name of a column in the file, and records it.
func (r *round) nameColumn(t *table, column string, forbidden []string) (string, error) {
	if len(t.taken) == maxColumns {
		return "", errTooWide
	}

	name, _ := chooseName(column, func(try string) (bool, error) {
		return t.taken[fold(try)] || slices.Contains(forbidden, fold(try)), nil
	})
	if name != column {
		r.note("the column %q of %q is named %q in the file", column, t.name, name)
	}
	t.columns[fold(column)], t.taken[fold(name)] = name, true
	return name, r.file.exec(`INSERT INTO _columns VALUES (?, ?, ?)`, t.name, name, column)
}
