package node

import (
	"math"

	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store"
)

// The bounds of sizeStore. The lower ones are the store's defaults.
const (
	leastStoreCache, mostStoreCache   = 64 << 20, 4 << 30
	leastCompactions, mostCompactions = 2, 8
	// cachePerCompaction ties compactions to the memory too, because each one has buffers.
	cachePerCompaction = 32 << 20
)

// sizeStore chooses the block cache and the number of compactions. goLimit is GOMEMLIMIT, and total
// the memory of the container or machine; math.MaxInt64 means that there is none.
//
// Only GOMEMLIMIT is known to be this node's own. The total may be shared: `up` starts up to 32
// nodes, and together they must leave half of it.
func sizeStore(cpus int, goLimit, total int64) store.Options {
	var cache int64
	switch {
	case goLimit < total:
		// The cache is outside Go's heap, and SQL may take half of the room that is left there.
		cache = min(goLimit/32, (total-goLimit)/4)
	case total != math.MaxInt64:
		cache = total / 64
	}
	cache = min(max(cache, leastStoreCache), mostStoreCache)
	compactions := min(cpus/2, int(cache/cachePerCompaction), mostCompactions)
	return store.Options{CacheBytes: cache, Compactions: max(compactions, leastCompactions)}
}

// shrinkStore fits the cache and the memtables into a small node. Up to four memtables exist.
func shrinkStore(o store.Options, l memory.Limits) store.Options {
	const usualMemTable, leastMemTable, leastCache = 32 << 20, 8 << 20, 16 << 20
	if l.IsSmall() {
		o.CacheBytes = l.Pool(o.CacheBytes, leastCache)
		o.MemTableBytes = uint64(l.Pool(usualMemTable, leastMemTable))
	}
	return o
}
