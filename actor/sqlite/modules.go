package sqlite

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/ext/fts5"
	"github.com/ncruces/go-sqlite3/ext/rtree"

	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// registerModules adds the virtual tables that workerd's build of SQLite has.
func registerModules(conn *sqlite3.Conn) error {
	return cmp.Or(fts5.Register(conn), rtree.Register(conn))
}

// moduleWords has a part of each name that registerModules defines.
var moduleWords = bytes.Fields([]byte("fts5 bm25 highlight snippet rtree geopoly"))

// loadModules registers the modules once. Few databases use them, so an object's engine opens
// without them if it can.
//
// It must run before SQLite parses a schema or a statement that names a module. Waiting for an
// error would not do: integrity_check would skip a search index, and table_list would show the
// index's shadow tables as ordinary ones.
func (e *engine) loadModules() error {
	if e.hasModules {
		return nil
	}

	err := registerModules(e.conn)
	e.hasModules = err == nil
	if err != nil && e.file.change != nil {
		e.file.change.spoiled = true
	}
	return err
}

// loadModulesForSchema comes before a new connection reads the schema.
func (e *engine) loadModulesForSchema() error {
	if e.file.change == nil {
		return e.loadModules()
	}
	if e.file.File.Size() == 0 {
		return nil
	}

	page := make([]byte, pagefile.PageSize)
	if _, err := e.file.File.ReadAt(page, 0); err != nil {
		return err
	}
	if schema, ok := smallSchema(page); ok && !namesModule(schema) {
		return nil
	}
	return e.loadModules()
}

// loadModulesForText comes before a text is prepared. To search a long one would save no time.
func (e *engine) loadModulesForText(text string) error {
	if e.hasModules || len(text) <= pagefile.PageSize && !namesModule([]byte(text)) {
		return nil
	}
	return e.loadModules()
}

func namesModule(text []byte) bool {
	text = bytes.ToLower(text)
	return slices.ContainsFunc(moduleWords,
		func(word []byte) bool { return bytes.Contains(text, word) })
}

// smallSchema returns the rows of sqlite_schema, if the first page of a database has all of their
// text in UTF-8. See https://sqlite.org/fileformat.html.
func smallSchema(page []byte) (rows []byte, ok bool) {
	const (
		encodingAt, typeAt, countAt, contentAt, cellsAt = 59, 100, 103, 105, 108
		utf8, leaf                                      = 1, 13
		// A row begins with its size as a varint. Below this first byte it has under 3,712 bytes,
		// and so no overflow page.
		longRow = 0x80 | 3712>>7
	)
	number := func(at int) int { return int(binary.BigEndian.Uint16(page[at:])) }
	end := cellsAt + 2*number(countAt)
	content := number(contentAt)
	if page[encodingAt] != utf8 || page[typeAt] != leaf || end > content || content > len(page) {
		return nil, false
	}

	for at := cellsAt; at < end; at += 2 {
		row := number(at)
		if row+1 >= len(page) || page[row] >= longRow || page[row] >= 0x80 && page[row+1] >= 0x80 {
			return nil, false
		}
	}
	return page[content:], true
}
