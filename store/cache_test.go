package store

import (
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
)

// openCompacted returns an engine with values of 4 KiB under the even numbers, all in the last
// level, and with a cache as large as its memtables.
func openCompacted(t *testing.T, values int) (e *Engine, key func(int) []byte) {
	t.Helper()
	e, err := Open("/d", Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler),
		CacheBytes: 4 << 20, MemTableBytes: 4 << 20, Fatal: func(m string) { panic(m) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close() })
	key = func(i int) []byte {
		return append(appendDataPrefix(nil, ring.GroupID(1), 0), byte(i>>16), byte(i>>8), byte(i))
	}
	batch, value, junk := e.NewBatch(), make([]byte, 4<<10), rand.NewChaCha8([32]byte{})
	defer batch.Close()
	for i := range values {
		_, _ = junk.Read(value)
		batch.set(key(2*i), value)
		if batch.Len() > 256<<10 || i == values-1 {
			if err := batch.Commit(false); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := dbOf(e).Compact(t.Context(), []byte{0}, []byte{0xff}, false); err != nil {
		t.Fatal(err)
	}
	return e, key
}

// TestHotValuesStayInTheCache: memtables, whose memory Pebble takes from the block cache, leave it
// its size.
func TestHotValuesStayInTheCache(t *testing.T) {
	e, key := openCompacted(t, 3000)
	read := func() *pebble.Metrics {
		for i := range 300 { // 1.2 MB
			if _, ok, err := e.get(key(2 * i)); !ok || err != nil {
				t.Fatal(ok, err)
			}
		}
		return dbOf(e).Metrics()
	}
	before, after := read(), read()
	if missed := after.BlockCache.Misses - before.BlockCache.Misses; missed > 30 {
		t.Errorf("%d of 300 values that were just read are not in the cache", missed)
	}
}

// TestAbsentKeysReadNoBlocks: Bloom filters say that a key is not there, in the last level, too.
func TestAbsentKeysReadNoBlocks(t *testing.T) {
	e, key := openCompacted(t, 1000)
	before := dbOf(e).Metrics().Filter
	for i := range 999 {
		if _, ok, err := e.find(key(2*i + 1)); ok || err != nil {
			t.Fatal(ok, err)
		}
	}
	if said := dbOf(e).Metrics().Filter.Hits - before.Hits; said < 900 {
		t.Errorf("the filters answered %d of 999 questions", said)
	}
}

func TestOptionsSizeTheCacheAndTheCompactions(t *testing.T) {
	for _, c := range []struct {
		opts        Options
		cache       int64
		compactions int
	}{
		{Options{}, defaultCacheBytes, 2},
		{Options{CacheBytes: 1 << 30, Compactions: 6}, 1 << 30, 6},
	} {
		o := pebbleOptions(newEngine("/d", c.opts), c.opts, false)
		if least, most := o.CompactionConcurrencyRange(); least != 1 || most != c.compactions ||
			o.CacheSize != c.cache+2*defaultMemTableBytes {
			t.Errorf("%+v: %d to %d compactions, a cache of %d", c.opts, least, most, o.CacheSize)
		}
	}
}
