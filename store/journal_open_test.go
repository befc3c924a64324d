package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
)

// readLog returns a log as one text.
func readLog(t *testing.T, e *Engine, g ring.GroupID) string {
	t.Helper()
	var s strings.Builder
	must(t, e.ScanEntries(g, 0, endOfLog, func(i uint64, v []byte) error {
		fmt.Fprintf(&s, "%d=%s ", i, v)
		return nil
	}))
	v, _, err := e.GroupRecord(g, RecordHardState)
	must(t, err)
	return s.String() + string(v)
}

// resealed returns a record with the right checksum for its number.
func resealed(number uint64, rec []byte) []byte {
	binary.BigEndian.PutUint32(rec, journalSum(number, rec[4:]))
	return rec
}

// TestDamagedJournal: at open, each kind of damage gives an error with the directory, the record
// and a remedy.
func TestDamagedJournal(t *testing.T) {
	record := func(e *Engine, n uint64) []byte {
		v, _, _ := e.get(appendRecordNumber(nil, n))
		return v
	}
	for _, tc := range []struct {
		name   string
		damage func(e *Engine, b *pebble.Batch) error
		want   string
	}{
		{"a flipped bit", func(e *Engine, b *pebble.Batch) error {
			v := record(e, 3)
			v[len(v)-1] ^= 1
			return b.Set(appendRecordNumber(nil, 3), v, nil)
		}, "record 3 of the logs' journal: a wrong checksum"},
		{"one is missing", func(e *Engine, b *pebble.Batch) error {
			return b.Delete(appendRecordNumber(nil, 3), nil)
		},
			"record 4 of the logs' journal: record 3 is missing"},
		{"one under another number", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 3), record(e, 4), nil)
		}, "record 3 of the logs' journal: a wrong checksum"},
		{"number 0", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 0), resealed(0, record(e, 4)), nil)
		}, "record 0 of the logs' journal"},
		{"another format", func(e *Engine, b *pebble.Batch) error {
			v := record(e, 3)
			v[4] = 9
			return b.Set(appendRecordNumber(nil, 3), resealed(3, v), nil)
		}, "record 3 of the logs' journal: format 9"},
		{"an unknown item", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 3), resealed(3, append(record(e, 3), 77, 1)), nil)
		}, "record 3 of the logs' journal: unknown item kind 77"},
		{"an item that ends too soon", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 3),
				resealed(3, append(record(e, 3), itemEntry, 1, 9, 100)), nil)
		}, "100 bytes are expected, and 0 are left"},
		{"an item without a group", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 3), resealed(3, append(record(e, 3), itemClear)),
				nil)
		}, "truncated within a number"},
		{"an entry far away", func(e *Engine, b *pebble.Batch) error {
			rec := binary.AppendUvarint(append(record(e, 3), itemEntry, 1), 1<<60)
			return b.Set(appendRecordNumber(nil, 3), resealed(3, append(rec, 0)), nil)
		}, "entry 1152921504606846976 is far away"},
		{"a short record", func(e *Engine, b *pebble.Batch) error {
			return b.Set(appendRecordNumber(nil, 3), []byte{1, 2}, nil)
		}, "record 3 of the logs' journal: a wrong checksum"},
		{"a key of another length", func(e *Engine, b *pebble.Batch) error {
			return b.Set([]byte{spaceJournal, 7}, nil, nil)
		}, "key 0507 is not a record"},
		{"a log's key without a group", func(e *Engine, b *pebble.Batch) error {
			return b.Set([]byte{spaceLog, 7}, nil, nil)
		}, "key 0307 belongs to no group"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fs := vfs.NewMem()
			e := openTest(t, fs, "/data")
			b := e.NewBatch()
			for i := range uint64(5) {
				b.SetEntry(1, i+1, []byte("head"), []byte("data"))
				must(t, b.Commit(true))
			}
			bad := dbOf(e).NewBatch()
			must(t, tc.damage(e, bad))
			must(t, bad.Commit(pebble.Sync))
			must(t, e.Close())
			_, err := Open("/data", testOptions(fs))
			wantError(t, err, "/data", "damaged", "another, empty --data", tc.want)
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("more than a line: %v", err)
			}
			_, err = OpenReadOnly("/data", testOptions(fs))
			wantError(t, err, "/data", "damaged", tc.want)
		})
	}
}

// TestRecordThatVanishes: reading from a missing record gives an error and not an empty result.
func TestRecordThatVanishes(t *testing.T) {
	e := openTest(t, vfs.NewMem(), "/data")
	b := e.NewBatch()
	b.SetEntry(1, 1, []byte("head"), nil)
	b.SetRecord(1, RecordHardState, []byte("hard"))
	must(t, b.Commit(true))
	must(t, dbOf(e).Delete(appendRecordNumber(nil, 1), pebble.Sync))
	_, _, err := e.Entry(1, 1)
	wantError(t, err, "record 1")
	_, _, err = e.GroupRecord(1, RecordHardState)
	wantError(t, err, "record 1")
}

// TestRecordThatLacksSomething: if a record lacks an item that must move, the process ends.
func TestRecordThatLacksSomething(t *testing.T) {
	fatal := make(chan string, 1)
	opts := testOptions(vfs.NewMem())
	opts.JournalBytes = 1 << 20
	opts.Fatal = func(msg string) {
		fatal <- msg
		runtime.Goexit()
	}
	e, err := Open("/data", opts)
	must(t, err)
	defer e.Close()
	b := e.NewBatch()
	b.SetEntry(1, 1, []byte("head"), nil)
	must(t, b.Commit(true))
	must(t, dbOf(e).Set(appendRecordNumber(nil, 1), resealed(1, []byte{0, 0, 0, 0, journalFormat}),
		pebble.NoSync))
	came := make(chan error, 1)
	go func() {
		b := e.NewBatch()
		b.SetEntry(2, 1, nil, make([]byte, 2<<20))
		came <- b.Commit(false)
	}()
	select {
	case msg := <-fatal:
		wantError(t, errors.New(msg), "record 1", "lacks 1 live items",
			"data directory /data is damaged", "another, empty --data")
	case err := <-came:
		t.Fatalf("came back with %v", err)
	case <-time.After(10 * time.Second):
		t.Fatal("nothing happened")
	}
}

// TestMovedLog: if all entries and the hard state of a log have moved out of the journal, the log
// continues in the journal.
func TestMovedLog(t *testing.T) {
	old := func(t *testing.T) *vfs.MemFS {
		fs := vfs.NewMem()
		e := openTest(t, fs, "/d")
		must(t, e.CreateReplica(1, 1, nil))
		must(t, e.CreateReplica(2, 1, nil))
		must(t, e.WriteWatermark(nil))
		b := dbOf(e).NewBatch()
		for g := ring.GroupID(1); g <= 2; g++ {
			for i := range uint64(9) {
				must(t, b.Set(appendEntryKey(nil, g, 10+i), fmt.Append(nil, "old", 10+i), nil))
			}
			must(t, b.Set(appendRecordKey(nil, g, RecordHardState), []byte("oldhard"), nil))
		}
		must(t, b.DeleteRange([]byte{spaceJournal}, []byte{spaceJournal + 1}, nil))
		must(t, b.Commit(pebble.Sync))
		must(t, e.Close())
		return fs
	}
	const all = "10=old10 11=old11 12=old12 13=old13 14=old14 15=old15 16=old16 17=old17 18=old18 oldhard"

	for _, journal := range []int{0, 64} { // with 64, everything moves at once
		t.Run(fmt.Sprint("journal=", journal), func(t *testing.T) {
			fs := old(t)
			e := openJournal(t, fs, "/d", journal)
			want := []string{all, all}
			look := func(when string) {
				t.Helper()
				for range 2 {
					for g, w := range want {
						if got := readLog(t, e, ring.GroupID(g+1)); got != w {
							t.Errorf("%s: group %d is\n%s, want\n%s", when, g+1, got, w)
						}
					}
					must(t, e.Close())
					e = openJournal(t, fs, "/d", journal)
				}
			}
			look("as it was")
			commit := func(fill func(b *Batch)) {
				b := e.NewBatch()
				fill(b)
				must(t, b.Commit(true))
			}
			commit(func(b *Batch) {
				b.SetEntry(1, 19, []byte("new"), []byte("19"))
				b.SetRecord(1, RecordHardState, []byte("newhard"))
			})
			want[0] = strings.Replace(all, "oldhard", "19=new19 newhard", 1)
			look("an entry more")
			commit(func(b *Batch) {
				b.SetEntry(1, 17, []byte("new"), []byte("17"))
				b.DeleteEntries(1, 18, 20)
			})
			want[0] = strings.Replace(all, "17=old17 18=old18 oldhard", "17=new17 newhard", 1)
			look("the end replaced")
			commit(func(b *Batch) {
				b.SetEntry(1, 18, []byte("new"), []byte("18"))
				b.DeleteEntries(1, 0, 16)
			})
			want[0] = "16=old16 17=new17 18=new18 newhard"
			look("truncated")
			commit(func(b *Batch) { b.DeleteEntries(2, 0, 17) })
			want[1] = "17=old17 18=old18 oldhard"
			look("only truncated")
			commit(func(b *Batch) {
				b.DeleteEntries(1, 0, 19)
				b.SetEntry(1, 500, []byte("new"), nil)
			})
			want[0] = "500=new newhard"
			look("begun anew")
			must(t, e.RemoveReplica(2, 2))
			want[1] = ""
			look("removed")
		})
	}
}

// FuzzJournal: any bytes are a record or an error, within limited memory. A decoded record is
// encoded to the same bytes.
func FuzzJournal(f *testing.F) {
	e := newEngine("/d", Options{FS: vfs.NewMem(), Logger: quiet})
	f.Add([]byte{journalFormat, itemEntry, 1, 9, 2, 'a', 'b', itemDelete, 1, 3, 9, itemHardState, 1,
		1, 'h', itemClear, 1})
	f.Add([]byte{journalFormat, itemEntry, 1, 0xff})
	f.Add([]byte{2})
	f.Add([]byte{journalFormat, itemDelete, 1, 9, 9})
	f.Fuzz(func(t *testing.T, b []byte) {
		// Random bytes never have the right checksum.
		rec := resealed(7, append(make([]byte, 4), b...))
		var all []journalItem
		read := func() error {
			body, err := opened(7, rec)
			if err == nil {
				err = items(body, func(it *journalItem) error {
					all = append(all, *it)
					return nil
				})
			}
			return err
		}
		var err error
		bounded(t, len(b), 64, func() { all, err = nil, nil; err = read() })
		if err != nil {
			return
		}
		all = slices.DeleteFunc(all, func(it journalItem) bool { // nobody writes these
			return it.kind == itemDelete && it.from >= it.to || it.kind == itemEntry &&
				it.from == endOfLog
		})
		w := &Batch{e: e, b: new(pebble.Batch)}
		for _, it := range all {
			switch it.kind {
			case itemEntry:
				w.SetEntry(it.group, it.from, it.value[:len(it.value)/2],
					it.value[len(it.value)/2:])
			case itemDelete:
				w.DeleteEntries(it.group, it.from, it.to)
			case itemHardState:
				w.SetRecord(it.group, RecordHardState, it.value)
			case itemClear:
				w.item(itemClear, it.group, 0)
			}
		}
		var again []journalItem
		if len(all) > 0 {
			must(t, items(w.record[journalHead:], func(it *journalItem) error {
				again = append(again, *it)
				return nil
			}))
		}
		if !slices.EqualFunc(all, again, func(a, b journalItem) bool {
			return a.compare(&b) == 0 && a.to == b.to && string(a.value) == string(b.value)
		}) {
			t.Fatalf("%+v became %+v", all, again)
		}
		j := newJournal(0)
		if err := j.index(len(rec), rec[journalHead:]); err != nil &&
			!strings.Contains(err.Error(), "far away") &&
			!strings.Contains(err.Error(), "highest possible index") {
			t.Fatal(err)
		}
	})
}

// A crash may keep the copies of moved entries, and lose the removal of their records. The copies
// must still go when the entries are deleted, or a later start finds a gap in the log.
func TestCrashBetweenMoveAndTrim(t *testing.T) {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, func(b *Batch) { b.SetEntry(1, 5, []byte("h"), []byte("d")) }))
	_, err := e.moveFront(1<<20, endOfLog, 1<<20)
	must(t, err)
	must(t, e.Close())
	e = openTest(t, fs, "/d")
	b := e.NewBatch()
	defer b.Close()
	b.DeleteEntries(1, 0, 6)
	must(t, b.Commit(true))
	if _, closer, err := dbOf(e).Get(appendEntryKey(nil, 1, 5)); err == nil {
		t.Error("the copy of a deleted entry is still there")
		must(t, closer.Close())
	}
}
