package sqldump

import (
	"bytes"
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"github.com/ringfence/ringfence/actor/workers/stores/d1/internal/sqlfile"
)

// readBytes returns a text or a blob, or nil for another type. It is valid until the next row.
func readBytes(st *sqlite3.Stmt, column int) []byte {
	if t := st.ColumnType(column); t != sqlite3.TEXT && t != sqlite3.BLOB {
		return nil
	}
	return st.ColumnRawBlob(column)
}

// appendValue appends an expression that has exactly the value and the type of a column.
func appendValue(out []byte, st *sqlite3.Stmt, column int) []byte {
	switch st.ColumnType(column) {
	case sqlite3.INTEGER:
		return strconv.AppendInt(out, st.ColumnInt64(column), 10)
	case sqlite3.FLOAT:
		return append(out, formatReal(st.ColumnFloat(column))...)
	case sqlite3.TEXT:
		return appendText(out, readBytes(st, column))
	case sqlite3.BLOB:
		return appendBlob(out, readBytes(st, column))
	}
	return append(out, "NULL"...)
}

func appendBlob(out, blob []byte) []byte {
	return append(hex.AppendEncode(append(out, "X'"...), blob), '\'')
}

func appendCast(out, text []byte) []byte {
	return append(appendBlob(append(out, "CAST("...), text), " AS TEXT)"...)
}

// appendText keeps a row on one line, because sqlite3 and Git change the line breaks of a file.
// Text that an editor or a terminal would not show as it is gets the form of a blob. So does
// text with the statements of a transaction, which Wrangler removes even from within a string.
func appendText(out, text []byte) []byte {
	if !utf8.Valid(text) || bytes.ContainsFunc(text, isHidden) ||
		bytes.Contains(text, []byte("COMMIT;")) || bytes.Contains(text, []byte("BEGIN TRANSACTION")) {
		return appendCast(out, text)
	}
	literal := sqlfile.QuoteText(string(text))
	for _, b := range []struct{ char, mark, code string }{{"\n", `\n`, "10"}, {"\r", `\r`, "13"}} {
		if !strings.Contains(literal, b.char) {
			continue
		}
		mark := b.mark
		if bytes.Contains(text, []byte(mark)) {
			mark = `\x` + b.code
		}
		if bytes.Contains(text, []byte(mark)) {
			return appendCast(out, text)
		}
		literal = "replace(" + strings.ReplaceAll(literal, b.char, mark) + ",'" + mark + "',char(" +
			b.code + "))"
	}
	return append(out, literal...)
}

func isHidden(r rune) bool {
	return unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' ||
		r >= utf8.RuneSelf && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// formatReal returns an expression that every version of SQLite reads as exactly f. Many round
// twice, and would misread about one in 2,000 of the shortest forms. That cannot happen with up to
// four decimals, and a longer form leaves room for their error.
func formatReal(f float64) string {
	switch size := math.Abs(f); {
	case math.IsInf(f, 0):
		return strings.Replace(strconv.FormatFloat(f, 'g', -1, 64), "Inf", "1e999", 1)
	case size != 0 && size < 1e-280: // they lose digits near the end of the range
		return formatReal(f*0x1p200) + "*" + formatReal(0x1p-200)
	case size < 1e14:
		short := strconv.FormatFloat(f, 'f', -1, 64)
		if _, decimals, ok := strings.Cut(short, "."); !ok {
			return short + ".0"
		} else if len(decimals) <= 4 {
			return short
		}
	}
	long := strconv.FormatFloat(f, 'g', 18, 64)
	if !strings.ContainsAny(long, ".e") {
		long += ".0"
	}
	return long
}
