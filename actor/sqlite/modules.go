package sqlite

import (
	"bytes"
	"cmp"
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

// loadModulesForSchema comes before SQLite parses a schema, with the result of readSchema.
func (e *engine) loadModulesForSchema(schema []byte) error {
	if schema != nil && !namesModule(schema) {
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
