package sqlite

import (
	"encoding/binary"
	"io"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// Offsets in the header of a database, and in a page of a table.
// See https://sqlite.org/fileformat.html.
const (
	formatAt, cookieAt, cacheSizeAt, encodingAt, headerSize = 16, 40, 48, 56, 100

	cellCountAt, lastChildAt, leafCellsAt, interiorCellsAt = 3, 8, 8, 12
	interiorPage, leafPage                                 = 5, 13 // the first byte
)

// The usual header has pages of 4,096 bytes with none reserved, a rollback journal, no default size
// of the cache, no automatic vacuum, and text in UTF-8.
const (
	usualFormat  = "\x10\x00\x01\x01\x00\x40\x20\x20"
	usualOptions = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"
)

// maxSchemaPages bounds the schema that readSchema reads, also where damaged pages form a circle.
const maxSchemaPages = 128

// readSchema returns all that SQLite parses when it opens a file, apart from statistics: the number
// and format of the schema, and the rows of sqlite_schema as they are stored. It needs no SQLite,
// so it can decide how to set one up.
//
// The result is nil if the schema is very large or damaged, or the header is not the usual one.
func readSchema(f io.ReaderAt) ([]byte, error) {
	r := schemaReader{file: f}
	first := r.page(1)
	if r.err == io.EOF {
		return []byte{}, nil
	}
	if first == nil || string(first[formatAt:][:len(usualFormat)]) != usualFormat ||
		string(first[cacheSizeAt:][:len(usualOptions)]) != usualOptions {
		return nil, r.err
	}

	r.rows = append(r.rows, first[cookieAt:cacheSizeAt]...)
	if r.readTree(first, headerSize) {
		return r.rows, nil
	}
	if r.err == io.EOF { // SQLite will report the damage
		return nil, nil
	}
	return nil, r.err
}

// schemaReader reads the B-tree of sqlite_schema. Its methods report whether they could.
type schemaReader struct {
	file  io.ReaderAt
	pages int // read so far
	rows  []byte
	err   error
}

// page returns page n, or nil.
func (r *schemaReader) page(n uint32) []byte {
	if r.pages++; n == 0 || r.pages > maxSchemaPages {
		return nil
	}
	page := make([]byte, pagefile.PageSize)
	if _, r.err = r.file.ReadAt(page, int64(n-1)*pagefile.PageSize); r.err != nil {
		return nil
	}
	return page
}

// readTree reads the rows in and below a page, whose header is at start.
func (r *schemaReader) readTree(page []byte, start int) bool {
	header := page[start:]
	cellsAt, readCell := leafCellsAt, r.readRow
	if header[0] == interiorPage {
		cellsAt, readCell = interiorCellsAt, r.readChild
	} else if header[0] != leafPage {
		return false
	}

	cells, count := header[cellsAt:], int(binary.BigEndian.Uint16(header[cellCountAt:]))
	if 2*count > len(cells) {
		return false
	}
	for i := range count {
		at := int(binary.BigEndian.Uint16(cells[2*i:]))
		if at >= len(page) || !readCell(page[at:]) {
			return false
		}
	}
	return header[0] == leafPage || r.readChild(header[lastChildAt:])
}

func (r *schemaReader) readChild(cell []byte) bool {
	page := r.follow(cell)
	return page != nil && r.readTree(page, 0)
}

// follow returns the page whose number begins b, or nil.
func (r *schemaReader) follow(b []byte) []byte {
	if len(b) < 4 {
		return nil
	}
	return r.page(binary.BigEndian.Uint32(b))
}

func (r *schemaReader) readRow(cell []byte) bool {
	const maxLocal, minLocal, perOverflow = 4061, 489, pagefile.PageSize - 4

	size, cell := cutVarint(cell)
	_, cell = cutVarint(cell) // the rowid
	local := size
	if size > maxLocal {
		if local = minLocal + (size-minLocal)%perOverflow; local > maxLocal {
			local = minLocal
		}
	}
	if cell == nil || local > len(cell) || len(r.rows)+size > maxSchemaPages*pagefile.PageSize {
		return false
	}

	r.rows = binary.BigEndian.AppendUint32(r.rows, uint32(size))
	r.rows = append(r.rows, cell[:local]...)
	next := cell[local:]
	for left := size - local; left > 0; left -= perOverflow {
		if next = r.follow(next); next == nil {
			return false
		}
		r.rows = append(r.rows, next[4:][:min(left, perOverflow)]...)
	}
	return true
}

// cutVarint reads a number of up to 28 bits in SQLite's form. rest is nil if there is none.
func cutVarint(b []byte) (n int, rest []byte) {
	for i, c := range b[:min(len(b), 4)] {
		n = n<<7 | int(c&0x7f)
		if c < 0x80 {
			return n, b[i+1:]
		}
	}
	return 0, nil
}
