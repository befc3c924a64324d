package store

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Entries do not expire while a node is away, so old records may be full of them.
func TestOldEntriesMoveOnlyAsFarAsTheDiskHasRoom(t *testing.T) {
	t.Parallel()
	const n, free = 300, 20 << 20
	fs := &meteredFS{FS: vfs.NewMem()}
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, nil))
	b := e.NewBatch()
	defer b.Close()
	for i := range n {
		b.SetEntry(1, uint64(i+1), nil, makeLarge(i).Value)
		must(t, b.Commit(true))
	}
	must(t, e.flush(t.Context()))
	fs.free.Store(free)
	p := newReclaimPlan()
	for round := range retireRounds + 5 {
		fs.written.Store(0)
		must(t, e.reclaim(t.Context(), p))
		if written := fs.written.Load(); written > free {
			t.Errorf("round %d writes %d MiB, and %d are free", round, written>>20, free>>20)
		}
	}
	if s := e.journal.span(); s.first != s.next {
		t.Errorf("the journal still has the records %+v", s)
	}
	sound := 0
	must(t, e.ScanEntries(1, 0, endOfLog, func(index uint64, value []byte) error {
		if bytes.Equal(value, makeLarge(int(index-1)).Value) {
			sound++
		}
		return nil
	}))
	if sound != n {
		t.Errorf("%d of %d entries are left", sound, n)
	}
}

func TestHardStateLeavesTheJournalOfAFullDisk(t *testing.T) {
	t.Parallel()
	fs := &meteredFS{FS: vfs.NewMem()}
	e := openTest(t, fs, "/d")
	b := e.NewBatch()
	defer b.Close()
	b.SetRecord(2, RecordHardState, []byte("idle"))
	b.SetEntry(1, 1, nil, makeLarge(0).Value)
	must(t, b.Commit(true))
	b.DeleteEntries(1, 1, 2)
	must(t, b.Commit(true))
	fs.free.Store(1)
	reclaimAll(t, e)
	if s := e.journal.span(); s.first != s.next {
		t.Errorf("the journal still has the records %+v", s)
	}
}
