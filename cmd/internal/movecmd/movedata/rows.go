package movedata

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
)

const sequences = "sqlite_sequence"

// cell is a value of SQLite.
type cell struct {
	kind  sqlite3.Datatype
	bits  uint64 // of an integer or a real
	bytes []byte // of a text or a blob
}

// parseCell reads a cell of oldhome.Rows.
func parseCell(v any) (c cell, err error) {
	text, _ := v.(string)
	switch real, isReal := v.(float64); {
	case v == nil:
		return cell{kind: sqlite3.NULL}, nil
	case isReal:
		return cell{kind: sqlite3.FLOAT, bits: math.Float64bits(real)}, nil
	case strings.HasPrefix(text, "i"):
		n, err := strconv.ParseInt(text[1:], 10, 64)
		return cell{kind: sqlite3.INTEGER, bits: uint64(n)}, err
	case strings.HasPrefix(text, "r"):
		real, err := strconv.ParseFloat(text[1:], 64)
		if errors.Is(err, strconv.ErrRange) { // SQLite's spelling of infinity
			err = nil
		}
		return cell{kind: sqlite3.FLOAT, bits: math.Float64bits(real)}, err
	case strings.HasPrefix(text, "t"):
		c.kind = sqlite3.TEXT
	case strings.HasPrefix(text, "b"):
		c.kind = sqlite3.BLOB
	default:
		return c, fmt.Errorf("a cell is %.40v", v)
	}
	c.bytes, err = hex.AppendDecode([]byte{}, []byte(text[1:]))
	return c, err
}

// readCell returns a column of a row. It is valid until the next row.
func readCell(st *sqlite3.Stmt, column int) cell {
	c := cell{kind: st.ColumnType(column)}
	switch c.kind {
	case sqlite3.INTEGER:
		c.bits = uint64(st.ColumnInt64(column))
	case sqlite3.FLOAT:
		c.bits = math.Float64bits(st.ColumnFloat(column))
	case sqlite3.TEXT, sqlite3.BLOB:
		c.bytes = st.ColumnRawBlob(column)
	}
	return c
}

func (c cell) bind(st *sqlite3.Stmt, param int) error {
	switch c.kind {
	case sqlite3.INTEGER:
		return st.BindInt64(param, int64(c.bits))
	case sqlite3.FLOAT:
		return st.BindFloat(param, math.Float64frombits(c.bits))
	case sqlite3.TEXT:
		return st.BindText(param, string(c.bytes))
	case sqlite3.BLOB:
		return st.BindBlob(param, c.bytes)
	}
	return st.BindNull(param)
}

func (c cell) appendTo(record []byte) []byte {
	record = binary.BigEndian.AppendUint64(append(record, byte(c.kind)), c.bits)
	return appendField(record, c.bytes)
}

// addDefinition leaves out the tables that SQLite creates. Their text depends on its version.
func (s *Summary) addDefinition(def oldhome.Definition) {
	if def.Type != "shadow" && def.Name != sequences {
		s.Add("its schema", []byte(def.Name), []byte(strings.TrimSpace(def.SQL)))
	}
}

// addRow adds a row of a table, which has the type of an oldhome.Definition.
func (s *Summary) addRow(table, kind string, record []byte) {
	s.addRecord("the table "+table, record)
	switch {
	case kind == "shadow": // others have rows even if their virtual table is empty
		for _, ending := range []string{"_content", "_docsize", "_rowid"} {
			s.HasData = s.HasData || strings.HasSuffix(table, ending)
		}
	case table != sequences && table != "d1_migrations":
		s.HasData = true
	}
}

func (s *Summary) addRows(rows oldhome.Rows, kind string) error {
	var record []byte
	for _, row := range rows.Rows {
		record = record[:0]
		for _, v := range row {
			c, err := parseCell(v)
			if err != nil {
				return fmt.Errorf("table %q: %w", rows.Name, err)
			}
			record = c.appendTo(record)
		}
		s.addRow(rows.Name, kind, record)
	}
	return nil
}
