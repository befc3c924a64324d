package sqlite

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"sync"

	"github.com/ncruces/go-sqlite3"
)

// memoryOf finds the memory of a connection. It is mapped outside Go's heap and only grows, and the
// library has no function that tells its size.
func memoryOf(conn *sqlite3.Conn) reflect.Value {
	v := reflect.ValueOf(conn)
	for _, name := range []string{"wrp", "Memory", "Buf"} {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		v = v.FieldByName(name)
	}
	return v
}

// engineBytes is about what an engine has on Go's heap.
const engineBytes = 64 << 10

// size returns the engine's memory in bytes. With a version of the library that hides it, it is
// that of a full cache.
func (e *engine) size() int64 {
	if e.memory.Kind() != reflect.Slice {
		return 2 << 20
	}
	return int64(e.memory.Len()) + engineBytes
}

// disableBulkPages has a new connection allocate the pages of its caches one by one. By default,
// the database and each temporary table begin with 20 pages, and touch them all. Few databases need
// so many, and each costs a page fault and a part of the memory budget.
//
// This is the effect of SQLITE_CONFIG_PAGECACHE with no pages, which the library does not offer.
func disableBulkPages(memory reflect.Value) {
	if at, ok := bulkPagesOffset(); ok {
		binary.LittleEndian.PutUint32(memory.Bytes()[at:], 0)
	}
}

// bulkPagesOffset returns the address of SQLite's static variable pcache1.nInitPage. It searches an
// empty database, so that no data can be mistaken for the variable.
var bulkPagesOffset = sync.OnceValues(func() (int, bool) {
	conn, err := sqlite3.Open(":memory:")
	if err != nil {
		return 0, false
	}
	defer conn.Close()

	memory := memoryOf(conn)
	if memory.Kind() != reflect.Slice {
		return 0, false
	}
	return findBulkPages(memory.Bytes())
})

// findBulkPages looks for all of pcache1 as SQLite initializes it, and accepts only one match.
// So another version of the library keeps its default, and no other variable is overwritten.
func findBulkPages(memory []byte) (offset int, ok bool) {
	const mxPinned, isInit, separateCache, nInitPage, nReserve = 12, 52, 56, 60, 72
	pcache1 := [100]byte{mxPinned: 10, isInit: 1, separateCache: 1, nInitPage: 20, nReserve: 1}

	return bytes.Index(memory, pcache1[:]) + nInitPage, bytes.Count(memory, pcache1[:]) == 1
}
