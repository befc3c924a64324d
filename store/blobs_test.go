package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

const largeBytes = 64 << 10

func makeLarge(i int) shard.Write {
	w := shard.Write{Key: fmt.Appendf(nil, "k%04d", i), Value: make([]byte, largeBytes)}
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(w.Value)
	return w
}

// commitLogged commits a write as a replica does: to the log, and to the state.
func commitLogged(t *testing.T, e *Engine, index int, w shard.Write) {
	t.Helper()
	b := e.NewBatch()
	defer b.Close()
	b.SetEntry(1, uint64(index), nil, w.Value)
	b.DeleteEntries(1, 0, uint64(index))
	b.ApplyWrites(1, []shard.Write{w})
	must(t, b.Commit(true))
}

// storeLarge gives a new engine n large values, in blob files without garbage.
func storeLarge(t *testing.T, e *Engine, n int) {
	t.Helper()
	must(t, e.CreateReplica(1, 1, nil))
	b := e.NewBatch()
	defer b.Close()
	for i := range n {
		b.ApplyWrites(1, []shard.Write{makeLarge(i)})
		must(t, b.Commit(false))
	}
	must(t, e.replaceWALs(t.Context()))
	must(t, e.compactData(t.Context(), nil))
}

// deleteEvery deletes one in step of n large values.
func deleteEvery(t *testing.T, e *Engine, step, n int) {
	t.Helper()
	for i := 0; i < n; i += step {
		commitLogged(t, e, i+1, shard.Write{Key: makeLarge(i).Key, Delete: true})
	}
}

// expectLarge reads what deleteEvery leaves.
func expectLarge(t *testing.T, r shard.Reader, step, n int) {
	t.Helper()
	for i := range n {
		w := makeLarge(i)
		v, ok, err := r.Get(w.Key)
		if kept := step == 0 || i%step != 0; err != nil || ok != kept ||
			kept && !bytes.Equal(v, w.Value) {
			t.Fatalf("value %d: %d bytes, %v, %v", i, len(v), ok, err)
		}
	}
}

func listBlobs(t *testing.T, fs vfs.FS) (paths []string, size int) {
	t.Helper()
	names, err := fs.List("/d/db")
	must(t, err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if info, err := fs.Stat("/d/db/" + name); err == nil && isBlob(name) {
			paths, size = append(paths, "/d/db/"+name), size+int(info.Size())
		}
	}
	return paths, size
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still waiting until %s", what)
		}
	}
}

// awaitBlobsOf waits until the blob files have no room for more than so many values.
func awaitBlobsOf(t *testing.T, fs vfs.FS, values int) {
	t.Helper()
	await(t, "the garbage is gone", func() bool {
		_, size := listBlobs(t, fs)
		return size < (values+1)*largeBytes
	})
}

func reclaimAll(t *testing.T, e *Engine) {
	t.Helper()
	p := newReclaimPlan()
	p.pressure = e.Pressure()
	for range retireRounds + 1 {
		must(t, e.reclaim(t.Context(), p))
	}
}

// meteredFS counts the bytes that are written, and has as much free space as the test says.
type meteredFS struct {
	vfs.FS
	written, free atomic.Int64
}

type meteredFile struct {
	vfs.File
	written *atomic.Int64
}

func (f meteredFile) Write(b []byte) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.Write(b)
}

func (m *meteredFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := m.FS.Create(name, c)
	return meteredFile{f, &m.written}, err
}

func (m *meteredFS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := m.FS.ReuseForWrite(old, name, c)
	return meteredFile{f, &m.written}, err
}

func (m *meteredFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if free := m.free.Load(); free > 0 {
		return vfs.DiskUsage{AvailBytes: uint64(free), TotalBytes: 1 << 30}, nil
	}
	return vfs.DiskUsage{}, nil
}

// The log and the state each pass through the WAL and a flush. Compactions must add little.
func TestLargeValuesAreWrittenFourTimes(t *testing.T) {
	t.Parallel()
	const n = 300
	fs := &meteredFS{FS: vfs.NewMem()}
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, nil))
	for index, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
		commitLogged(t, e, index+1, makeLarge(i))
	}
	reclaimAll(t, e)
	awaitBlobsOf(t, fs, n+1)
	if times := float64(fs.written.Load()) / (n * largeBytes); times > 4.5 {
		t.Errorf("each byte is written %.1f times", times)
	}
	expectLarge(t, e.StateReader(1), 0, n)
}

func TestLargeValuesAreCompressed(t *testing.T) {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	must(t, e.PutRecord("text", bytes.Repeat([]byte("some words "), 10000)))
	must(t, e.flush(t.Context()))
	if _, size := listBlobs(t, fs); size == 0 || size > 20000 {
		t.Errorf("the blob files have %d bytes", size)
	}
}

func TestSizesIncludeBlobFiles(t *testing.T) {
	t.Parallel()
	const n = 128
	fs := &meteredFS{FS: vfs.NewMem()}
	e := openTest(t, fs, "/d")
	storeLarge(t, e, n)
	d, _, err := e.dataTables()
	must(t, err)
	for name, size := range map[string]uint64{"dataTables": d.bytes, "Stats": e.Stats().DiskBytes,
		"the reserve": e.measureContents().reserve() - leastReserve} {
		if size < n*largeBytes {
			t.Errorf("%s counts %d of %d bytes", name, size, n*largeBytes)
		}
	}
}

func TestDeletingPartOfABlobFileFreesThatPart(t *testing.T) {
	slowtest.Only(t)
	const n = 100
	for _, step := range []int{2, 5, 50} { // Pebble's own rule, a tenth or more, the budget
		t.Run(fmt.Sprint("one in ", step), func(t *testing.T) {
			t.Parallel()
			fs := vfs.NewMem()
			e := openTest(t, fs, "/d")
			storeLarge(t, e, n)
			deleteEvery(t, e, step, n)
			reclaimAll(t, e)
			awaitBlobsOf(t, fs, n-n/step)
			must(t, e.Close())
			expectLarge(t, openTest(t, fs, "/d").StateReader(1), step, n)
		})
	}
}

// Snapshots and backups read a frozen state.
func TestFrozenStateOutlivesItsBlobFiles(t *testing.T) {
	t.Parallel()
	const n = 60
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	storeLarge(t, e, n)
	f, err := e.Freeze(1)
	must(t, err)
	deleteEvery(t, e, 2, n)
	reclaimAll(t, e)

	otherFS := vfs.NewMem()
	other := openTest(t, otherFS, "/d")
	storeLarge(t, other, 2*n)
	in, err := other.NewInstall(1)
	must(t, err)
	must(t, f.Export(nil, in.Add))
	b := other.NewBatch()
	defer b.Close()
	must(t, in.Stage(b))
	b.SetRecord(1, RecordHardState, []byte("installed"))
	must(t, b.Commit(true))
	reclaimAll(t, other)
	awaitBlobsOf(t, otherFS, n)
	expectLarge(t, other.StateReader(1), 0, n)

	must(t, f.Close())
	await(t, "the garbage is gone", func() bool { // Pebble drops the references in its own time
		reclaimAll(t, e)
		_, size := listBlobs(t, fs)
		return size < (n/2+1)*largeBytes
	})
}

func TestRewriteWithoutRoomLeavesNothingAndIsRepeated(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const n = 100
	fs := &meteredFS{FS: vfs.NewMem()}
	opts := testOptions(fs)
	opts.MemTableBytes = 16 << 20 // for files that are large enough for a look at the disk
	e, err := Open("/d", opts)
	must(t, err)
	defer e.Close()
	storeLarge(t, e, n)
	deleteEvery(t, e, 5, n)
	must(t, e.compactData(t.Context(), nil))
	before, _ := listBlobs(t, fs)

	fs.free.Store(1)
	e.space.floor.Store(2)
	must(t, e.purgeBlobs(t.Context()))
	for range 3 {
		last := e.disk.failed.Load()
		await(t, "a rewrite fails", func() bool { return e.disk.failed.Load() != last })
	}
	if now, _ := listBlobs(t, fs); len(now) > len(before)+1 {
		t.Errorf("%d blob files have become %d", len(before), len(now))
	}
	fs.free.Store(4 << 20) // less than the state
	awaitBlobsOf(t, fs, n-n/5)
	expectLarge(t, e.StateReader(1), 5, n)
}

// openMortal opens an engine whose fatal errors go to ended.
func openMortal(t *testing.T, fs vfs.FS) (e *Engine, ended chan error, err error) {
	ended = make(chan error, 16)
	opts := testOptions(fs)
	opts.Fatal = func(msg string) {
		ended <- errors.New(msg)
		select {}
	}
	e, err = Open("/d", opts)
	return e, ended, err
}

// Whichever write or fsync of a blob file fails, the flush is repeated or the node says what it
// lacks. Nothing panics, and no file is left behind.
func TestFailedWriteOfABlobFile(t *testing.T) {
	slowtest.Only(t)
	const n = 3
	for k := range int64(2*n + 5) {
		t.Run(fmt.Sprint(k), func(t *testing.T) {
			t.Parallel()
			var count atomic.Int64
			f := &failing{what: func(o errorfs.Op) bool {
				return isBlob(o.Path) && o.Kind.ReadOrWrite() == errorfs.OpIsWrite &&
					count.Add(1) == k+1
			}}
			f.set(syscall.ENOSPC)
			mem := vfs.NewCrashableMem()
			e, ended, err := openMortal(t, errorfs.Wrap(mem, f))
			must(t, err)
			must(t, e.CreateReplica(1, 1, nil))
			b := e.NewBatch()
			b.ApplyWrites(1, []shard.Write{makeLarge(0), makeLarge(1), makeLarge(2)})
			must(t, errors.Join(b.Commit(true), b.Close()))
			flushed, err := dbOf(e).AsyncFlush()
			must(t, err)
			select {
			case err := <-ended:
				wantError(t, err, "data directory /d", "free some space")
				e = openTest(t, mem.CrashClone(vfs.CrashCloneCfg{}), "/d")
			case <-flushed:
				defer e.Close()
				if paths, _ := listBlobs(t, mem); len(paths) != 1 {
					t.Errorf("blob files: %v", paths)
				}
			}
			expectLarge(t, e.StateReader(1), 0, n)
		})
	}
}

func TestDamagedBlobFileIsNoted(t *testing.T) {
	slowtest.Only(t)
	const n = 10
	flip := func(at func(size int) int) func([]byte) []byte {
		return func(b []byte) []byte { b[at(len(b))] ^= 1; return b }
	}
	damages := map[string]func([]byte) []byte{
		"removed": func([]byte) []byte { return nil },
		"emptied": func(b []byte) []byte { return b[:0] },
		"cut":     func(b []byte) []byte { return b[:len(b)/2] },
		"value":   flip(func(int) int { return largeBytes * 3 / 2 }),
		"index":   flip(func(size int) int { return size - 50 }),
		"footer":  flip(func(size int) int { return size - 20 }),
	}
	scan := func(e *Engine) error {
		i := 0
		return e.StateReader(1).Scan(nil, nil, false, func(_, v []byte) bool {
			if !bytes.Equal(v, makeLarge(i).Value) {
				t.Errorf("value %d is wrong", i)
			}
			i++
			return true
		})
	}
	uses := map[string]func(*Engine) error{
		"scan": scan,
		"get": func(e *Engine) error {
			_, _, err := e.StateReader(1).Get(makeLarge(1).Key)
			return err
		},
		"rewrite": func(e *Engine) error {
			b := e.NewBatch()
			b.ApplyWrites(1, []shard.Write{{Key: makeLarge(0).Key, Delete: true}})
			ctx := context.Background()
			return errors.Join(b.Commit(true), e.compactData(ctx, nil), e.purgeBlobs(ctx))
		},
	}
	prepare := func(t *testing.T, damage func([]byte) []byte) (vfs.FS, string) {
		fs := vfs.NewMem()
		e := openTest(t, fs, "/d")
		storeLarge(t, e, n)
		must(t, e.Close())
		paths, _ := listBlobs(t, fs)
		f, err := fs.Open(paths[0])
		must(t, err)
		b, err := io.ReadAll(f)
		must(t, errors.Join(err, f.Close(), fs.Remove(paths[0])))
		if b = damage(b); b != nil {
			f, err = fs.Create(paths[0], vfs.WriteCategoryUnspecified)
			must(t, err)
			_, err = f.Write(b)
			must(t, errors.Join(err, f.Close()))
		}
		return fs, fs.PathBase(paths[0])
	}
	for how, damage := range damages {
		for what, use := range uses {
			t.Run(how+" "+what, func(t *testing.T) {
				fs, name := prepare(t, damage)
				e, err := Open("/d", testOptions(fs))
				if err == nil {
					err = use(e)
					await(t, "it is noted", func() bool { return strings.Contains(e.KnownDamage(), name) })
					must(t, e.Close())
				}
				if err != nil || what != "rewrite" {
					wantError(t, err, "data directory /d is damaged", "keep it", name)
				}
			})
		}
		t.Run(how+" read-only", func(t *testing.T) { // as verify --data
			fs, name := prepare(t, damage)
			e, err := OpenReadOnly("/d", testOptions(fs))
			if err == nil {
				err = scan(e)
				must(t, e.Close())
			}
			wantError(t, err, "data directory /d is damaged", name)
		})
	}
}

// The power fails at changes of blob files, while they are flushed, rewritten and removed.
func TestCrashWhileBlobFilesAreWritten(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const n = 24
	type crash struct {
		disk  *vfs.MemFS
		acked int
	}
	var acked, changes atomic.Int64
	mem, crashes := vfs.NewCrashableMem(), make(chan crash, 100)
	fs := errorfs.Wrap(crashFS{mem}, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if !isBlob(o.Path) || o.Kind.ReadOrWrite() != errorfs.OpIsWrite {
			return nil
		}
		if k := changes.Add(1); o.Kind != errorfs.OpFileWrite || k%8 == 0 {
			c := crash{acked: int(acked.Load())}
			c.disk = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(k % 3 * 50),
				RNG: rand.New(rand.NewPCG(uint64(k), 0))})
			select {
			case crashes <- c:
			default:
			}
		}
		return nil
	}))
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, nil))
	for i := range n {
		commitLogged(t, e, i+1, makeLarge(i))
		acked.Add(1)
	}
	must(t, e.flush(t.Context()))
	for i := 0; i < n; i += 2 {
		commitLogged(t, e, n+1+i/2, shard.Write{Key: makeLarge(i).Key, Delete: true})
	}
	reclaimAll(t, e)
	awaitBlobsOf(t, mem, n/2)
	if dbOf(e).Metrics().Compact.BlobFileRewriteCount == 0 || len(crashes) < 20 {
		t.Fatalf("no rewrite, or only %d crashes", len(crashes))
	}
	for range len(crashes) {
		c := <-crashes
		e := openTest(t, c.disk, "/d")
		for i := 1; i < c.acked; i += 2 {
			w := makeLarge(i)
			if v, _, err := e.StateReader(1).Get(w.Key); err != nil || !bytes.Equal(v, w.Value) {
				t.Fatalf("value %d of %d: %d bytes, %v", i, c.acked, len(v), err)
			}
		}
		must(t, e.Close())
	}
}

func TestSizeOfTheFilesOutlastsARestart(t *testing.T) {
	const n = 8
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	storeLarge(t, e, n)
	must(t, e.Close())

	e = openTest(t, fs, "/d")
	if size := e.Stats().DiskBytes; size < n*largeBytes {
		t.Errorf("the files count as %d bytes", size)
	}
	deleteEvery(t, e, 1, n)
	reclaimAll(t, e)
	await(t, "the size has fallen", func() bool { return e.Stats().DiskBytes < largeBytes })
}
