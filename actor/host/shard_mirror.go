package host

import (
	"maps"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// mirror is the owner's copy of a few records of the shard. Only the owner writes them, so it reads
// them once under each token, and then follows its own batches. Readers need no lock.
//
// Whoever writes such a record must have loaded the mirror before. A later load reads only what is
// applied, and would miss the write.
type mirror[K comparable, V any] struct {
	*recordRange[K, V]
	records atomic.Pointer[map[K]V] // nil until loaded; a map never changes
	none    map[K]V                 // stands for all empty maps, so that empty compares a pointer
}

// recordRange says where the records of a mirror are, and how to read them.
type recordRange[K comparable, V any] struct {
	bounds   func() (start, end []byte)
	parseKey func([]byte) (K, bool)
	decode   func([]byte) V
}

var (
	versionRecords = recordRange[string, int]{shard.StateRange, shard.ParseStateKey, decodeVersion}
	usesRecords    = recordRange[string, bool]{shard.UsesRange, shard.ParseUsesKey,
		func([]byte) bool { return true }}
	importRecords = recordRange[actor.ID, string]{shard.ImportRange,
		parseIDWith(shard.ParseImportKey), func(name []byte) string { return string(name) }}
)

func parseIDWith(parse func([]byte) (class, key string, ok bool)) func([]byte) (actor.ID, bool) {
	return func(b []byte) (actor.ID, bool) {
		class, key, ok := parse(b)
		return actor.ID{Class: class, Key: key}, ok
	}
}

// load returns the records. The caller must not change the map.
func (m *mirror[K, V]) load(from shard.Reader) (map[K]V, error) {
	if !m.loaded() {
		found := map[K]V{}
		start, end := m.bounds()
		err := from.Scan(start, end, false, func(key, value []byte) bool {
			if k, ok := m.parseKey(key); ok {
				found[k] = m.decode(value)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
		m.records.CompareAndSwap(nil, m.pointTo(found))
	}
	return m.known(), nil
}

// note follows a write that has just been submitted. Call it with the shard's lock held.
func (m *mirror[K, V]) note(w *shard.Write) {
	k, ok := m.parseKey(w.Key)
	if !ok || !m.loaded() {
		return
	}
	next := maps.Collect(maps.All(m.known()))
	if w.Delete {
		delete(next, k)
	} else {
		next[k] = m.decode(w.Value)
	}
	m.records.Store(m.pointTo(next))
}

func (m *mirror[K, V]) pointTo(records map[K]V) *map[K]V {
	if len(records) == 0 {
		return &m.none
	}
	return &records
}

// known returns the records, or nil if they are not loaded.
func (m *mirror[K, V]) known() map[K]V {
	if records := m.records.Load(); records != nil {
		return *records
	}
	return nil
}

func (m *mirror[K, V]) loaded() bool { return m.records.Load() != nil }

// empty reports whether the records are loaded, and there are none.
func (m *mirror[K, V]) empty() bool { return m.records.Load() == &m.none }
