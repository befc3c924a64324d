package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/store/shard"
)

func TestDamagedHistoryRow(t *testing.T) {
	e := openTest(t, vfs.NewMem(), "/d")
	b := e.NewBatch()
	defer b.Close()
	b.SetHistory(1, &shard.HistoryChange{Tenures: []shard.Tenure{{Number: 5, Token: 2}}})
	must(t, b.Commit(false))
	head := shard.HistoryHead{Tenure: shard.Tenure{Number: 6}}
	if rows, _, err := e.HistoryRows(1, &head); err != nil || len(rows) != 1 || rows[0].Token != 2 {
		t.Fatalf("the row is read as %+v, %v", rows, err)
	}
	b.set(appendHistoryRow(nil, 1, rowTenure, 5), []byte("not a row"))
	must(t, b.Commit(false))
	_, _, err := e.HistoryRows(1, &head)
	wantError(t, err, "checksum")
}
