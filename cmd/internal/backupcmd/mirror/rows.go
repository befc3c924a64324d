package mirror

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strings"
)

// limits bound the memory of a comparison. Beyond either, the rows are read more than once.
type limits struct {
	rows  int64 // of the file that are indexed at once, with 16 bytes each
	bytes int   // of new rows that wait for the deletion of the old ones
}

var defaultLimits = limits{rows: 8 << 20, bytes: 16 << 20}

// rowSource yields rows, the same ones in the same order at each call.
type rowSource func(yield func(row []any) error) error

// rowSet is the rows of one object in one table of the file.
//
// Rows are compared by their values alone. So it does not matter whether the source has a key, what
// has become of its rowids, or which release has written the file.
type rowSet struct {
	*round
	table   *table
	object  string
	columns []string // those that the source has, quoted

	hash    maphash.Hash
	isNew   bitmap  // by position in the source
	waiting [][]any // the new rows, unless size is above the limit
	size    int
}

// oldRow is a row of the file. Its rowid is 0 once a row of the source has matched it.
type oldRow struct {
	hash  uint64
	rowid int64
}

func compareOldRows(a, b oldRow) int {
	if a.hash != b.hash {
		return cmp.Compare(a.hash, b.hash)
	}
	return cmp.Compare(a.rowid, b.rowid)
}

// replaceRows gives an object the rows of source in a table, and writes only those that differ. It
// returns how many it has inserted.
func (r *round) replaceRows(t *table, object string, columns []string,
	source rowSource) (inserted int64, err error) {
	s := &rowSet{round: r, table: t, object: object}
	if s.columns, err = r.mapColumns(t, columns); err != nil {
		return 0, err
	}
	missing, err := s.removeStale(source)
	if err != nil {
		return 0, err
	}

	insert := insertStatement(t, s.columns)
	args := []any{object}
	err = missing(func(row []any) error {
		inserted++
		args = append(args[:1], row...)
		return r.file.exec(insert, args...)
	})
	return inserted, err
}

func insertStatement(t *table, columns []string) string {
	return fmt.Sprintf(`INSERT INTO %s (_object, %s) VALUES (?%s)`, quote(t.name),
		strings.Join(columns, ", "), strings.Repeat(", ?", len(columns)))
}

func (s *rowSet) from() string { return ` FROM ` + quote(s.table.name) + ` WHERE _object = ?` }

// removeStale deletes the rows that source lacks, and returns those that the file lacks. Deleting
// comes first so that a table whose rows all change does not take twice its space.
func (s *rowSet) removeStale(source rowSource) (missing rowSource, _ error) {
	v, err := s.file.queryRow(`SELECT count(*)`+s.from(), s.object)
	if err != nil || asInt(v[0]) == 0 {
		return source, err
	}
	if s.table.rowid() == "" {
		return source, s.file.exec(`DELETE`+s.from(), s.object)
	}

	count := asInt(v[0])
	passes := uint64((count-1)/s.limits.rows + 1)
	old := make([]oldRow, 0, min(count, s.limits.rows))
	for pass := range passes {
		includes := func(hash uint64) bool { return hash%passes == pass }
		if old, err = s.index(old[:0], includes); err != nil {
			return nil, err
		}
		if err := s.match(old, source, includes); err != nil {
			return nil, err
		}
		if err := s.removeUnmatched(old); err != nil {
			return nil, err
		}
	}
	return func(yield func([]any) error) error { return s.eachNew(source, yield) }, nil
}

// index appends rows of the file, and sorts them. It also reads the columns that the source lacks:
// a row with a value there is stale.
func (s *rowSet) index(old []oldRow, includes func(uint64) bool) ([]oldRow, error) {
	columns := append([]string{s.table.rowid()}, s.columns...)
	for _, name := range slices.Sorted(maps.Values(s.table.columns)) {
		if !slices.Contains(s.columns, quote(name)) {
			columns = append(columns, quote(name))
		}
	}

	_, err := s.file.conn.Query(`SELECT `+strings.Join(columns, ", ")+s.from(), []any{s.object},
		func(_ []string, row []any) error {
			if hash, _ := s.measure(row[1:]); includes(hash) {
				old = append(old, oldRow{hash, asInt(row[0])})
			}
			return nil
		})
	slices.SortFunc(old, compareOldRows)
	return old, err
}

// match pairs each row of source with an equal one of old, or records it as new.
func (s *rowSet) match(old []oldRow, source rowSource, includes func(uint64) bool) error {
	position := -1
	return source(func(row []any) error {
		position++
		hash, size := s.measure(row)
		if !includes(hash) {
			return nil
		}

		// Among equal rows the matched ones come first, so old stays sorted.
		i, _ := slices.BinarySearchFunc(old, oldRow{hash, 1}, compareOldRows)
		if i < len(old) && old[i].hash == hash {
			old[i].rowid = 0
			return nil
		}

		s.isNew.add(position)
		s.size += size
		if s.size <= s.limits.bytes {
			s.waiting = append(s.waiting, row)
		}
		return nil
	})
}

func (s *rowSet) removeUnmatched(old []oldRow) error {
	old = slices.DeleteFunc(old, func(r oldRow) bool { return r.rowid == 0 })
	slices.SortFunc(old, func(a, b oldRow) int { return cmp.Compare(a.rowid, b.rowid) })

	query := fmt.Sprintf(`DELETE FROM %s WHERE %s = ?`, quote(s.table.name), s.table.rowid())
	for _, row := range old {
		if err := s.file.exec(query, row.rowid); err != nil {
			return err
		}
	}
	return nil
}

func (s *rowSet) eachNew(source rowSource, yield func([]any) error) error {
	if s.size > s.limits.bytes {
		position := -1
		return source(func(row []any) error {
			position++
			if !s.isNew.has(position) {
				return nil
			}
			return yield(row)
		})
	}

	for _, row := range s.waiting {
		if err := yield(row); err != nil {
			return err
		}
	}
	return nil
}

// measure returns the hash of a row, and about its size in memory. A NULL counts as no column.
// Each rowSet has a random seed, so nobody can choose rows that collide.
func (s *rowSet) measure(row []any) (hash uint64, size int) {
	s.hash.Reset()
	for column, value := range row {
		switch v := value.(type) {
		case int64:
			s.hashHead(column, 'i', uint64(v))
		case float64:
			s.hashHead(column, 'f', math.Float64bits(v))
		case string:
			s.hashHead(column, 's', uint64(len(v)))
			s.hash.WriteString(v)
			size += len(v)
		case []byte:
			s.hashHead(column, 'b', uint64(len(v)))
			s.hash.Write(v)
			size += len(v)
		}
	}
	return s.hash.Sum64(), size + 32*(1+len(row))
}

func (s *rowSet) hashHead(column int, kind byte, n uint64) {
	head := [11]byte{byte(column), byte(column >> 8), kind}
	binary.LittleEndian.PutUint64(head[3:], n)
	s.hash.Write(head[:])
}

// bitmap is a set of small numbers.
type bitmap []byte

func (b bitmap) has(i int) bool { return i/8 < len(b) && b[i/8]&(1<<(i%8)) != 0 }

func (b *bitmap) add(i int) {
	*b = append(*b, make(bitmap, max(0, i/8+1-len(*b)))...)
	(*b)[i/8] |= 1 << (i % 8)
}
