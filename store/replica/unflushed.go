package replica

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/ringfence/ringfence/store/shard"
)

// unflushedWrites has the newest write of each key that is committed and not yet in Pebble. The
// owner reads these writes over the stored state. Only the driver's goroutine adds and drops
// writes. The other methods are safe from any goroutine.
type unflushedWrites struct {
	mu     sync.RWMutex
	writes map[string]shard.Write // no ranges; the keys alias the writes
	sealed map[string]shard.Write // older writes, which are being stored

	sorted []*shard.Write // the newest writes of both maps in order, or nil: see sortIfScannedOften
	shared atomic.Bool    // a scan may be reading sorted, so add must copy it
	walks  atomic.Int64   // scans of many writes without sorted
}

const (
	fewWrites = 32  // a scan may as well visit so many
	sortWalks = 8   // so many visits of all writes cost about as much as sorting them
	sortBatch = 512 // so many insertions do too
)

// storedState is the state under the unflushed writes: a store.StateReader.
type storedState interface {
	shard.Reader
	ScanFrom(start, end []byte, reverse bool, begun func(), fn func(key, value []byte) bool) error
}

// add adds writes. Call it before the owner is told that they are committed. They must not be
// modified afterwards.
func (u *unflushedWrites) add(ws []shard.Write) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.writes == nil {
		u.writes = make(map[string]shard.Write)
	}
	if len(ws) > sortBatch {
		u.forgetOrder()
	}
	for _, w := range ws {
		u.writes[aliasKey(w.Key)] = w
	}
	if u.sorted != nil {
		u.addSorted(slices.Clone(ws))
	}
}

func (u *unflushedWrites) addSorted(ws []shard.Write) {
	if u.shared.Swap(false) {
		u.sorted = slices.Clone(u.sorted)
	}
	for j := range ws {
		if i, found := u.search(ws[j].Key); found {
			u.sorted[i] = &ws[j]
		} else {
			u.sorted = slices.Insert(u.sorted, i, &ws[j])
		}
	}
}

func (u *unflushedWrites) search(key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(u.sorted, key, func(w *shard.Write, key []byte) int {
		return bytes.Compare(w.Key, key)
	})
}

func aliasKey(key []byte) string { return unsafe.String(unsafe.SliceData(key), len(key)) }

// sortIfScannedOften sorts the keys once that pays. Otherwise a backlog of events that each scan
// and write would take quadratic time. Writes that nobody scans are never sorted.
func (u *unflushedWrites) sortIfScannedOften() {
	if u.walks.Load() < sortWalks {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.walks.Swap(0) >= sortWalks {
		u.sorted = u.walk(nil, nil)
	}
}

func (u *unflushedWrites) forgetOrder() {
	u.sorted = nil
	u.walks.Store(0)
}

// seal marks all writes as being stored. The writes sealed before must have been dropped.
func (u *unflushedWrites) seal() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.writes, u.sealed = u.sealed, u.writes
}

// drop forgets the sealed writes. Call it only when they are in Pebble: a reader that misses a key
// here must find it there.
func (u *unflushedWrites) drop() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.sealed) > keepWrites {
		u.sealed = nil // a scan visits even the empty slots of a map
	}
	clear(u.sealed)
	u.forgetOrder()
}

// newest returns the newest write of a key. The caller holds u.mu.
func (u *unflushedWrites) newest(key string) (w shard.Write, ok bool) {
	if w, ok = u.writes[key]; !ok {
		w, ok = u.sealed[key]
	}
	return w, ok
}

func (u *unflushedWrites) get(stored storedState, key []byte) ([]byte, bool, error) {
	u.mu.RLock()
	w, ok := u.newest(aliasKey(key))
	u.mu.RUnlock()
	switch {
	case !ok:
		return stored.Get(key)
	case w.Delete:
		return nil, false, nil
	}
	return append(make([]byte, 0, len(w.Value)), w.Value...), true, nil
}

// scan merges the unflushed writes with the stored state. Both must show the same moment, so
// nothing is added or dropped until the iterator over the stored state is open. The driver waits
// that long.
func (u *unflushedWrites) scan(stored storedState, start, end []byte, reverse bool,
	fn func(key, value []byte) bool) error {
	u.sortIfScannedOften()
	u.mu.RLock()
	unlock := sync.OnceFunc(u.mu.RUnlock)
	defer unlock() // also when fn panics
	over := u.between(start, end)
	if len(over) == 0 {
		unlock()
		return stored.Scan(start, end, reverse, fn)
	}
	order, more := orderOf(reverse), true
	first := func() *shard.Write {
		if reverse {
			return over[len(over)-1]
		}
		return over[0]
	}
	emit := func() { // passes on the first write in over
		w := first()
		if reverse {
			over = over[:len(over)-1]
		} else {
			over = over[1:]
		}
		if !w.Delete {
			more = fn(w.Key, w.Value)
		}
	}
	err := stored.ScanFrom(start, end, reverse, unlock, func(key, value []byte) bool {
		for more && len(over) > 0 && order(first().Key, key) < 0 {
			emit()
		}
		switch {
		case !more:
		case len(over) > 0 && bytes.Equal(first().Key, key):
			emit()
		default:
			more = fn(key, value)
		}
		return more
	})
	for err == nil && more && len(over) > 0 {
		emit()
	}
	return err
}

// between returns the writes with keys in [start, end), in ascending order. The caller must hold
// u.mu. Later writes leave the result alone.
func (u *unflushedWrites) between(start, end []byte) []*shard.Write {
	if u.sorted == nil {
		if len(u.writes)+len(u.sealed) > fewWrites {
			u.walks.Add(1)
		}
		return u.walk(start, end)
	}

	u.shared.Store(true)
	first, _ := u.search(start)
	last := len(u.sorted)
	if end != nil {
		last, _ = u.search(end)
	}
	return u.sorted[first:max(first, last)]
}

// walk is between without sorted.
func (u *unflushedWrites) walk(start, end []byte) []*shard.Write {
	var in []shard.Write
	within := func(w *shard.Write) bool {
		return bytes.Compare(w.Key, start) >= 0 && (end == nil || bytes.Compare(w.Key, end) < 0)
	}
	for _, w := range u.writes {
		if within(&w) {
			in = append(in, w)
		}
	}
	for key, w := range u.sealed {
		if _, newer := u.writes[key]; !newer && within(&w) {
			in = append(in, w)
		}
	}

	sorted := make([]*shard.Write, len(in))
	for i := range in {
		sorted[i] = &in[i]
	}
	slices.SortFunc(sorted, func(a, b *shard.Write) int { return bytes.Compare(a.Key, b.Key) })
	return sorted
}

// orderOf compares keys in the order of a scan.
func orderOf(reverse bool) func(a, b []byte) int {
	if reverse {
		return func(a, b []byte) int { return bytes.Compare(b, a) }
	}
	return bytes.Compare
}

// view returns the unflushed writes over the stored state, both as they are now.
func (u *unflushedWrites) view(stored shard.Viewer) (shard.View, error) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	under, err := stored.View()
	if err != nil {
		return nil, err
	}
	v := &leaseView{under: stillState{under}}
	v.over.writes, v.over.sealed = copyWrites(u.writes), copyWrites(u.sealed)
	return v, nil
}

// copyWrites differs from maps.Clone in that it leaves out the room of dropped writes.
func copyWrites(ws map[string]shard.Write) map[string]shard.Write {
	if len(ws) > fewWrites {
		return maps.Clone(ws)
	}
	return maps.Collect(maps.All(ws))
}

// leaseView is what a lease could read at one moment.
type leaseView struct {
	over  unflushedWrites
	under stillState
}

func (v *leaseView) Get(key []byte) ([]byte, bool, error) { return v.over.get(v.under, key) }

func (v *leaseView) Scan(start, end []byte, reverse bool, fn func(key, value []byte) bool) error {
	return v.over.scan(v.under, start, end, reverse, fn)
}

func (v *leaseView) Close() error { return v.under.Close() }

// stillState is a storedState that does not change.
type stillState struct{ shard.View }

func (s stillState) ScanFrom(start, end []byte, reverse bool, begun func(),
	fn func(key, value []byte) bool) error {
	begun()
	return s.Scan(start, end, reverse, fn)
}
