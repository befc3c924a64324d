package patch

import (
	"reflect"
	"sync"

	"github.com/ncruces/go-sqlite3"
)

// Offsets of the counters, and of the fields that lead to them.
const (
	connDatabases = 16  // sqlite3.aDb
	connChanges   = 104 // sqlite3.nChange, which has eight bytes
	databaseTree  = 4   // Db.pBt
	treeShared    = 4   // Btree.pBt
	treeVersion   = 20  // Btree.iBDataVersion
	sharedPager   = 0   // BtShared.pPager
	pagerVersion  = 108 // Pager.iDataVersion
	pagerHeader   = 112 // Pager.dbFileVers
	headerSize    = 16
)

// ResetCounters gives a connection outside a transaction the counters of a new one, and reports
// whether it could. SQLite has no function for that. They are the results of changes() and of
// PRAGMA data_version, and the change counter of the file, from which the next commit would go on.
//
// isEmpty describes the file that the connection will read next.
func ResetCounters(conn *sqlite3.Conn, isEmpty bool) bool {
	if !knowsCounters() {
		return false
	}
	resetCounters(conn, isEmpty)
	return true
}

func resetCounters(conn *sqlite3.Conn, isEmpty bool) {
	c := Conn{m: moduleOf(conn)}
	db := int32(reflect.ValueOf(conn).Elem().FieldByName("handle").Uint())
	tree := c.load(c.load(db+connDatabases) + databaseTree)
	pager := c.load(c.load(tree+treeShared) + sharedPager)

	clear(c.from(db + connChanges)[:8])
	clear(c.from(pager + pagerHeader)[:headerSize])
	c.store(tree+treeVersion, 0)
	// The version begins at 1. SQLite adds that itself when it finds another header than zeros.
	c.store(pager+pagerVersion, 0)
	if isEmpty {
		c.store(pager+pagerVersion, 1)
	}
}

var knowsCounters = sync.OnceValue(func() bool {
	conn, err := sqlite3.Open(":memory:")
	if err != nil {
		return false
	}
	defer func() { _ = recover() }()
	defer conn.Close()

	if conn.Exec(`CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)`) != nil {
		return false
	}
	resetCounters(conn, false)
	st, _, err := conn.Prepare(`SELECT changes() = 0 AND data_version = 0 FROM pragma_data_version`)
	if err != nil {
		return false
	}
	defer st.Close()
	return st.Step() && st.ColumnBool(0)
})
