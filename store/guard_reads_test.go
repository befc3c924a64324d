package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// The reads of a rewrite fail from the k-th on. Nothing panics, and no file is left behind.
func TestRewriteSurvivesEachFailedRead(t *testing.T) {
	const n = 10
	for k := range int64(8) {
		t.Run(fmt.Sprint(k), func(t *testing.T) {
			t.Parallel()
			var reads atomic.Int64
			f := &failing{what: func(o errorfs.Op) bool {
				return o.Kind == errorfs.OpFileReadAt && reads.Add(1) > k
			}}
			fs := errorfs.Wrap(vfs.NewMem(), f)
			e := openTest(t, fs, "/d")
			storeLarge(t, e, n)
			deleteEvery(t, e, n, n)
			must(t, e.compactData(t.Context(), nil))

			f.set(syscall.EIO)
			must(t, e.purgeBlobs(t.Context()))
			await(t, "the rewrite ends", func() bool {
				return e.KnownDamage() != "" || dbOf(e).Metrics().Compact.BlobFileRewriteCount > 0
			})
			f.on.Store(nil)

			await(t, "the garbage is gone", func() bool {
				e.RecheckDamage(t.Context())
				must(t, e.purgeBlobs(t.Context()))
				paths, size := listBlobs(t, fs)
				return len(paths) == 1 && size < n*largeBytes
			})
			expectLarge(t, e.StateReader(1), n, n)
		})
	}
}

// Reads fail at random beside flushes, compactions and trims of the journal.
func TestFailedReadGivesNoWrongResult(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const keys = 200
	f := &failing{what: func(o errorfs.Op) bool {
		return o.Kind == errorfs.OpFileReadAt && rand.N(60) == 0
	}}
	opts := testOptions(errorfs.Wrap(vfs.NewMem(), f))
	opts.CacheBytes = 1
	opts.MemTableBytes = 256 << 10
	opts.JournalBytes = 1 << 20
	e, err := Open("/d", opts)
	must(t, err)
	must(t, e.CreateReplica(1, 1, nil))

	var want [keys][]byte
	key := func(i int) []byte { return []byte{byte(i)} }
	check := func(r shard.Reader, i int, mayFail bool) {
		v, ok, err := r.Get(key(i))
		if mayFail && IsUnreadable(err) && !ok {
			return
		}
		if err != nil || ok != (want[i] != nil) || !bytes.Equal(v, want[i]) {
			t.Fatalf("key %d has %d bytes, want %d: %v, %v", i, len(v), len(want[i]), ok, err)
		}
	}

	f.set(syscall.EIO)
	for index := 1; f.hits.Load() < 100; index++ {
		i := rand.N(keys - 3)
		w := shard.Write{Key: key(i), Value: makeLarge(index).Value[:1+rand.N(40<<10)]}
		want[i] = w.Value
		if index%10 == 0 {
			w = shard.Write{Key: key(i), End: key(i + 3), Delete: true}
			clear(want[i : i+3])
		}
		commitLogged(t, e, index, w)

		check(e.StateReader(1), rand.N(keys), true)
		if frozen, err := e.Freeze(1); err == nil {
			check(frozen, rand.N(keys), true)
			must(t, frozen.Close())
		}
		var got [keys][]byte
		i = rand.N(keys - 3)
		err := e.StateReader(1).Scan(key(i), key(i+3), index%2 == 0, func(k, v []byte) bool {
			got[k[0]] = bytes.Clone(v)
			return true
		})
		for k := i; k < i+3; k++ {
			if (err == nil || got[k] != nil) && !bytes.Equal(got[k], want[k]) {
				t.Fatalf("a scan gives key %d %d bytes, want %d: %v", k, len(got[k]), len(want[k]), err)
			}
		}
		for _, s := range e.suspects() { // or no blob file would be rewritten
			e.forget(s)
		}
	}

	f.on.Store(nil)
	for i := range keys {
		check(e.StateReader(1), i, false)
	}
	must(t, e.Close())
}

// openWithDamagedState returns an engine whose table of the state is damaged.
func openWithDamagedState(t *testing.T, isCompacted bool) *Engine {
	fs := vfs.NewMem()
	e := openTest(t, fs, "/d")
	must(t, e.CreateReplica(1, 1, nil))
	for i := range 9 {
		commitLogged(t, e, i+1, shard.Write{Key: makeLarge(i).Key, Value: makeLarge(i).Value[:1<<10]})
	}
	must(t, e.flush(t.Context()))
	if isCompacted {
		must(t, e.compactData(t.Context(), nil))
	}
	must(t, e.Close())

	e, err := OpenReadOnly("/d", testOptions(fs))
	must(t, err)
	levels, err := dbOf(e).SSTables()
	must(t, errors.Join(err, e.Close()))
	for _, table := range slices.Concat(levels...) {
		if table.Largest.UserKey[0] == spaceState {
			spoil(t, fs, describeTable(e, &table).path, "changed")
		}
	}
	return openTest(t, fs, "/d")
}

// overwrite writes one key again and again, and returns a quarter of the bytes.
func overwrite(t *testing.T, e *Engine) (quarter uint64) {
	const writes, size = 1000, 16 << 10
	w := makeLarge(1)
	for i := range writes {
		commitLogged(t, e, i+10, shard.Write{Key: w.Key, Value: w.Value[:size]})
	}
	return writes * size / 4
}

// In virtual time, Pebble would not remember which tables to avoid.
func TestCompactionsContinueAroundADamagedTable(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	e := openWithDamagedState(t, true)
	limit := overwrite(t, e)
	await(t, "the garbage is gone", func() bool {
		m := dbOf(e).Metrics()
		return m.Compact.FailedCount > 0 && m.Table.Local.LiveSize < limit && m.Levels[0].Sublevels < 10
	})
}

func TestCompactionThatAlwaysFailsDoesNotSpin(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		e := openWithDamagedState(t, false)
		overwrite(t, e)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		e.Reclaim(ctx)

		m := dbOf(e).Metrics()
		if n := m.Compact.FailedCount; n == 0 || n > 100 {
			t.Errorf("%d compactions have failed:\n%v", n, m)
		}
	})
}

func TestJournalIsTrimmedPastADamagedRecord(t *testing.T) {
	f := &failing{what: blobReads}
	e := openTest(t, errorfs.Wrap(vfs.NewMem(), f), "/d")
	must(t, e.CreateReplica(1, 1, func(b *Batch) {
		b.SetRecord(1, RecordHardState, []byte("idle"))
		b.SetEntry(1, 1, nil, makeLarge(1).Value)
	}))
	must(t, e.flush(t.Context()))
	f.set(syscall.EIO)

	end := e.journal.span().next
	e.retire(end, 1<<20)
	if e.journal.span().first == end {
		t.Fatal("a needed entry is gone")
	}

	commitLogged(t, e, 2, shard.Write{Key: []byte("k")})
	e.retire(end, 1<<20)
	v, _, err := e.GroupRecord(1, RecordHardState)
	if e.journal.span().first != end || string(v) != "idle" {
		t.Errorf("the journal is %+v, and the hard state %q: %v", e.journal.span(), v, err)
	}
}

func TestStaleHandleIsNoDamage(t *testing.T) {
	var isStale atomic.Bool // until the next Open
	fs, _ := makeMember(t)
	e := openTest(t, errorfs.Wrap(fs, errorfs.InjectorFunc(func(o errorfs.Op) error {
		if o.Kind == errorfs.OpOpen && isBlob(o.Path) {
			isStale.Store(false)
		}
		if blobReads(o) && isStale.Load() {
			return syscall.ESTALE
		}
		return nil
	})), "/d")
	expectLarge(t, e.StateReader(1), 0, 1)

	isStale.Store(true)
	expectLarge(t, e.StateReader(1), 0, 4)
	wantDamage(t, e, false, false)
}
