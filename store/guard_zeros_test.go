package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// putRecords syncs records of the given size one by one.
func putRecords(t *testing.T, e *Engine, count, size int) {
	t.Helper()
	for i := range count {
		must(t, e.PutRecord(fmt.Sprint(i), bytes.Repeat([]byte{'v'}, size)))
	}
}

// openIntact opens a directory that must have the records of putRecords.
func openIntact(t *testing.T, fs vfs.FS, count int) *Engine {
	t.Helper()
	e := openTest(t, fs, "/d")
	must(t, e.Regressed(Mark{Group: 1, Replica: 1}))
	for i := range count {
		if _, ok, err := e.Record(fmt.Sprint(i)); err != nil || !ok {
			t.Fatalf("record %d is lost: %v", i, err)
		}
	}
	return e
}

func hasZerosAhead(t *testing.T, fs vfs.FS) bool {
	return bytes.HasSuffix(readAll(t, fs, walPath(t, fs)), zeroPage[:])
}

func TestSmallWritesKeepTheSizeOfTheWAL(t *testing.T) {
	e, err := Open(t.TempDir(), Options{Logger: quiet, FS: freeSpaceFS{vfs.Default, roomyBytes}})
	must(t, err)
	defer e.Close()

	for round := range 4 { // a new WAL, and reused ones that are too short
		putRecords(t, e, minSmallSyncs, 100)
		sizes := map[int64]bool{}
		for range 20 {
			putRecords(t, e, 1, 1000)
			paths, err := e.wals()
			must(t, err)
			info, err := os.Stat(slices.Max(paths))
			must(t, err)
			sizes[info.Size()] = true
		}
		if len(sizes) > 2 {
			t.Fatalf("WAL %d had %d sizes", round, len(sizes))
		}
		must(t, e.flush(t.Context()))
	}
}

type freeSpaceFS struct {
	vfs.FS
	free uint64
}

func (fs freeSpaceFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: fs.free, TotalBytes: roomyBytes}, nil
}

func TestZerosAreOnlyForManySmallWritesOnARoomyDisk(t *testing.T) {
	for name, tc := range map[string]struct {
		fs          vfs.FS
		count, size int
		want        bool
	}{
		"small":   {vfs.NewMem(), 10, 100, true},
		"idle":    {vfs.NewMem(), 1, 100, false},
		"large":   {vfs.NewMem(), 10, smallSync, false},
		"cramped": {freeSpaceFS{vfs.NewMem(), roomyBytes - 1}, 10, 100, false},
	} {
		putRecords(t, openTest(t, tc.fs, "/d"), tc.count, tc.size)
		if got := hasZerosAhead(t, tc.fs); got != tc.want {
			t.Errorf("%s: the WAL has zeros: %v", name, got)
		}
	}
}

// The power fails before a sync, and any of the unsynced sectors have reached the disk.
func TestTornTailBeforeZerosIsNoDamage(t *testing.T) {
	const count, sector = 20, 512
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	putRecords(t, e, count, 100)
	must(t, e.WriteWatermark(nil))
	synced := readAll(t, fs, walPath(t, fs))
	must(t, e.PutRecord("torn", bytes.Repeat([]byte{'v'}, 33<<10))) // it reaches the second block
	if !hasZerosAhead(t, fs) {
		t.Fatal("the WAL has no zeros")
	}

	end := walEnd(t, fs)
	for seed := range uint64(8) {
		r := rand.New(rand.NewPCG(seed, 0))
		crashed := copyFS(t, fs)
		editWAL(t, crashed, func(b []byte) []byte {
			for at := 0; at < end; at += sector {
				// Pebble takes long to search a large torn chunk for a flipped bit.
				if at < 4<<10 && seed%2 == 0 || at >= 32<<10 && r.IntN(2) == 0 {
					copy(b[at:at+sector], synced[at:])
				}
			}
			return b
		})
		must(t, openIntact(t, crashed, count).Close())
		openIntact(t, crashed, count)
	}
}

// A start must retire a WAL without records too, or the next one would demand its clean end.
func TestWALOfOnlyZerosSurvivesTwoStarts(t *testing.T) {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	must(t, e.replaceWALs(t.Context()))
	putRecords(t, e, minSmallSyncs, 100)

	crashed := copyFS(t, fs)
	editWAL(t, crashed, func(b []byte) []byte { clear(b); return b })
	must(t, openIntact(t, crashed, 0).Close())
	openIntact(t, crashed, 0)
}

// Pebble demands a clean end of each WAL but the newest.
func TestOlderWALEndsBeforeItsZeros(t *testing.T) {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	putRecords(t, e, 20, 100)
	must(t, e.Close())
	if !hasZerosAhead(t, fs) {
		t.Fatal("the WAL has no zeros")
	}

	for _, isDamaged := range []bool{false, true} {
		crashed := copyFS(t, fs)
		if isDamaged {
			editWAL(t, crashed, func(b []byte) []byte { clear(b[1000:]); return b })
		}
		next, err := crashed.Create("/d/db/000999.log", vfs.WriteCategoryUnspecified)
		must(t, err)
		must(t, next.Close())

		if isDamaged {
			_, err := Open("/d", testOptions(crashed))
			wantError(t, err, "damaged")
		} else {
			openIntact(t, crashed, 20)
		}
	}
}

func TestZeroedRecordsAreNotTheEndOfTheWAL(t *testing.T) {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	putRecords(t, e, 150, 1000)
	must(t, e.WriteWatermark(nil))
	zeroed := func(from, to int) vfs.FS {
		crashed := copyFS(t, fs)
		editWAL(t, crashed, func(b []byte) []byte { clear(b[from:to]); return b })
		return crashed
	}

	for _, kib := range [][2]int{{0, 4}, {40, 44}, {32, 64}} {
		_, err := Open("/d", testOptions(zeroed(kib[0]<<10, kib[1]<<10)))
		wantError(t, err, "damaged")
	}

	// No later record tells of this loss, but the watermark does.
	e = openTest(t, zeroed(64<<10, walEnd(t, fs)), "/d")
	wantError(t, e.Regressed(Mark{Group: 1, Replica: 1}), "lost the end")
}

func TestDiskThatFillsUpWithZerosLosesNothing(t *testing.T) {
	fs := vfs.NewMem()
	opts := testOptions(errorfs.Wrap(fs, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if o.Kind == errorfs.OpFileWriteAt && isWAL(o.Path) && o.Offset > zerosAhead/2 {
			return syscall.ENOSPC
		}
		return nil
	})))
	results := make(chan error, minSmallSyncs)
	opts.Fatal = func(msg string) {
		results <- fmt.Errorf("fatal: %s", msg)
		select {}
	}
	e, err := Open("/d", opts)
	must(t, err)

	for i := range minSmallSyncs {
		go func() { results <- e.PutRecord(fmt.Sprint(i), []byte("v")) }()
		if err := <-results; err != nil {
			wantError(t, err, "fatal", "full disk")
			openIntact(t, copyFS(t, fs), i)
			return
		}
	}
	t.Fatal("the process continues")
}
