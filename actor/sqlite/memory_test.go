package sqlite

import (
	"bytes"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

func TestASmallDatabaseReservesNoPages(t *testing.T) {
	e, err := openEngine(t.Context(), newDraft(nil), forSteps)
	if err != nil {
		t.Fatal(err)
	}
	defer e.close()

	err = e.use(t.Context(), func() error {
		_, err := e.exec(`CREATE TABLE t (n); INSERT INTO t VALUES (1) RETURNING n`, nil)
		return err
	})
	if size := e.memory.Len(); err != nil || size > 512<<10 {
		t.Errorf("SQLite has %d KiB (%v); does findBulkPages fit the library?", size>>10, err)
	}
}

func TestUnknownMemoryIsLeftAlone(t *testing.T) {
	conn, err := sqlite3.Open(":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	for matches := range 3 {
		_, ok := findBulkPages(bytes.Repeat(memoryOf(conn).Bytes(), matches))
		if ok != (matches == 1) {
			t.Errorf("with %d matches, found is %t", matches, ok)
		}
	}
}
