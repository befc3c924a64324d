package replica

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/shard"
)

// writesRig is a set of unflushed writes over a group's state in a real engine.
type writesRig struct {
	t      *testing.T
	v      unflushedWrites
	stored *store.StateReader
	batch  *store.Batch
}

func newViewRig(t *testing.T) *writesRig {
	e, err := store.Open("data", store.Options{FS: vfs.NewMem(),
		Logger: slog.New(slog.DiscardHandler)})
	noErr(t, err)
	t.Cleanup(func() { noErr(t, e.Close()) })
	noErr(t, e.CreateReplica(1, 1, nil))
	r := &writesRig{t: t, stored: e.StateReader(1), batch: e.NewBatch()}
	t.Cleanup(func() { noErr(t, r.batch.Close()) })
	return r
}

func (r *writesRig) store(ws []shard.Write) {
	r.t.Helper()
	r.batch.ApplyWrites(1, ws)
	noErr(r.t, r.batch.Commit(false))
}

// clear empties the set.
func (r *writesRig) clear() {
	r.v.seal()
	r.v.drop()
}

// scan returns the result of a scan of at most this many entries.
func (r *writesRig) scan(start, end []byte, reverse bool, most int) (got []string) {
	r.t.Helper()
	noErr(r.t, r.v.scan(r.stored, start, end, reverse, func(k, v []byte) bool {
		got = append(got, string(k)+"="+string(v))
		return len(got) < most
	}))
	return got
}

// viewKey returns a short key of a few letters, sometimes an empty one. So keys are often equal, or
// prefixes of each other.
func viewKey(rng *rand.Rand) []byte {
	k := make([]byte, rng.IntN(4))
	for i := range k {
		k[i] = [...]byte{0, 'a', 0xff}[rng.IntN(3)]
	}
	return k
}

// TestUnflushedAgainstModel adds, stores and drops writes in random steps. Whatever is stored,
// writes and state together must read as a sorted list of everything added.
func TestUnflushedAgainstModel(t *testing.T) {
	r := newViewRig(t)
	rng := rand.New(rand.NewPCG(11, 12))
	model := map[string]string{}
	var waiting, sealed []shard.Write
	both, cut := 0, 0
	rounds := slowtest.Pick(600, 2400)
	for round := range rounds {
		switch what := rng.IntN(10); {
		case what < 6:
			var ws []shard.Write
			for i := range 1 + rng.IntN(4) {
				w := shard.Write{Key: viewKey(rng), Delete: rng.IntN(3) == 0}
				delete(model, string(w.Key))
				if !w.Delete {
					w.Value = fmt.Append([]byte{}, round, ".", i)[:rng.IntN(4)] // sometimes empty
					model[string(w.Key)] = string(w.Value)
				}
				ws = append(ws, w)
			}
			r.v.add(ws)
			waiting = append(waiting, ws...)
		case what == 6 && len(sealed) == 0:
			r.v.seal()
			sealed, waiting = waiting, nil
		case what == 6:
			r.store(sealed) // not dropped yet
		case what == 7:
			r.store(sealed)
			r.v.drop()
			sealed = nil
		}
		for range 3 {
			k := viewKey(rng)
			v, ok, err := r.v.get(r.stored, k)
			noErr(t, err)
			if want, wok := model[string(k)]; ok != wok || string(v) != want || ok && v == nil {
				t.Fatalf("round %d: %q is %q, %v; want %q, %v", round, k, v, ok, want, wok)
			}
			for i := range v {
				v[i]++ // the caller owns the value
			}
		}
		if round%10 == 0 {
			r.v.walks.Store(sortWalks) // the keys are sorted until the next drop
		}
		start, end := viewKey(rng), viewKey(rng)
		if rng.IntN(3) == 0 {
			start = nil
		}
		if rng.IntN(3) == 0 {
			end = nil
		}
		reverse, most := rng.IntN(2) == 0, 1+rng.IntN(12)
		var want []string
		for _, k := range slices.Sorted(maps.Keys(model)) {
			if k >= string(start) && (end == nil || k < string(end)) {
				want = append(want, k+"="+model[k])
			}
		}
		if reverse {
			slices.Reverse(want)
		}
		if len(want) > most {
			want = want[:most]
			cut++
		}
		if got := r.scan(start, end, reverse, most); !slices.Equal(got, want) {
			t.Fatalf("round %d: [%q, %q), reverse %v, at most %d: %q; want %q", round, start, end,
				reverse, most, got, want)
		}
		if len(waiting) > 0 && len(sealed) > 0 && len(want) > 0 {
			both++
		}
	}
	if both < rounds/6 || cut < rounds/12 {
		t.Errorf("%d scans had something to find and something that is not stored, %d ended early: this test holds little",
			both, cut)
	}
}

// In both directions, a scan returns each key once with its present value. That includes keys that
// are both unflushed and stored, and excludes those removed since they were stored.
func TestUnflushedReplacesWhatIsStored(t *testing.T) {
	r := newViewRig(t)
	r.store([]shard.Write{{Key: []byte("a"), Value: []byte("old")},
		{Key: []byte("b"), Value: []byte("old")}, {Key: []byte("c"), Value: []byte("kept")}})
	r.v.add([]shard.Write{{Key: []byte("a"), Delete: true},
		{Key: []byte("b"), Value: []byte("new")}, {Key: []byte("d"), Value: []byte("new")}})
	if got, want := r.scan(nil, nil, false, 9),
		[]string{"b=new", "c=kept", "d=new"}; !slices.Equal(got, want) {
		t.Errorf("ascending: %q, want %q", got, want)
	}
	if got, want := r.scan(nil, nil, true, 9),
		[]string{"d=new", "c=kept", "b=new"}; !slices.Equal(got, want) {
		t.Errorf("descending: %q, want %q", got, want)
	}
}

// A scan that is repeated copies no writes, and still keeps its moment.
func TestUnflushedScanPaysForWhatItReads(t *testing.T) {
	r := newViewRig(t)
	for i := range 2000 {
		r.v.add([]shard.Write{{Key: fmt.Append(nil, 1000+i), Value: []byte("old")}})
	}
	for range sortWalks + 1 {
		r.scan(nil, nil, true, 1)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 100 {
		r.scan(nil, nil, true, 1)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / 100; each > 16<<10 {
		t.Errorf("a scan of one key allocates %d bytes", each)
	}

	noErr(t, r.v.scan(r.stored, nil, []byte("1003"), false, func(k, v []byte) bool {
		r.v.add([]shard.Write{{Key: []byte("1002"), Value: []byte("new")}})
		if string(v) != "old" {
			t.Errorf("%s is %s", k, v)
		}
		return true
	}))
}

// The function of a scan may read, and may panic. No lock is held meanwhile or afterwards.
func TestUnflushedIsFreeDuringAScan(t *testing.T) {
	r := newViewRig(t)
	r.store([]shard.Write{{Key: []byte("a"), Value: []byte("1")}})
	r.v.add([]shard.Write{{Key: []byte("b"), Value: []byte("1")}})
	n := 0
	noErr(t, r.v.scan(r.stored, nil, nil, false, func(k, _ []byte) bool {
		// With the lock held, this would wait forever.
		r.v.add([]shard.Write{{Key: k, Value: []byte("2")}, {Key: []byte("c"), Value: []byte("2")}})
		n++
		return true
	}))
	if got, want := r.scan(nil, nil, false, 9), []string{"a=2", "b=2", "c=2"}; n != 2 ||
		!slices.Equal(got, want) {
		t.Errorf("%d keys, then %q; want 2, then %q", n, got, want)
	}
	func() {
		defer func() { _ = recover() }()
		_ = r.v.scan(r.stored, nil, nil, false, func(_, _ []byte) bool {
			panic("the caller's own")
		})
	}()
	r.clear()
	if got, want := r.scan(nil, nil, false, 9), []string{"a=1"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// lateState is a stored state with a hook that runs just when a scan begins.
type lateState struct {
	*store.StateReader
	first func()
}

func (s lateState) ScanFrom(start, end []byte, reverse bool, begun func(),
	fn func(key, value []byte) bool) error {
	s.first()
	return s.StateReader.ScanFrom(start, end, reverse, begun, fn)
}

// No write is added or dropped between the moment at which a scan reads the unflushed writes and
// the moment at which the stored state is fixed. Otherwise the scan would see only a part of the
// change.
func TestUnflushedIsHeldUntilTheStateIs(t *testing.T) {
	r := newViewRig(t)
	r.store([]shard.Write{{Key: []byte("a"), Value: []byte("1")},
		{Key: []byte("b"), Value: []byte("1")}})
	r.v.add([]shard.Write{{Key: []byte("a"), Value: []byte("2")}})
	asked := false
	late := lateState{r.stored, func() {
		asked = true
		if !r.v.mu.TryLock() {
			return // the driver would wait
		}
		r.v.mu.Unlock()
		both := []shard.Write{{Key: []byte("a"), Value: []byte("3")},
			{Key: []byte("b"), Value: []byte("3")}}
		r.v.add(both)
		r.store(both)
		r.clear()
	}}
	var got []string
	noErr(t, r.v.scan(late, nil, nil, false, func(k, v []byte) bool {
		got = append(got, string(k)+"="+string(v))
		return true
	}))
	if want := []string{"a=2", "b=1"}; !slices.Equal(got, want) || !asked {
		t.Errorf("%q, want %q", got, want)
	}
}

// A large batch must not leave a large map behind, because each scan visits its empty slots too.
func TestUnflushedDoesNotStayLarge(t *testing.T) {
	r := newViewRig(t)
	ws := make([]shard.Write, keepWrites+1)
	for i := range ws {
		ws[i] = shard.Write{Key: fmt.Append(nil, i)}
	}
	r.v.add(ws)
	r.clear()
	if r.v.writes != nil || r.v.sealed != nil {
		t.Error("the room for many writes is kept")
	}
	r.v.add(ws[:keepWrites])
	r.clear()
	if r.v.sealed == nil || len(r.v.sealed) > 0 {
		t.Errorf("the room for a few writes is not kept, or %d of them are", len(r.v.sealed))
	}
}

func TestUnflushedIsSortedOnlyForRepeatedScans(t *testing.T) {
	r := newViewRig(t)
	for i := range 1000 {
		r.v.add([]shard.Write{{Key: fmt.Append(nil, i)}})
	}
	for i := range 2 * sortWalks {
		got := r.scan([]byte("998"), nil, false, 9)
		if sorted := r.v.sorted != nil; len(got) != 2 || sorted != (i >= sortWalks) {
			t.Fatalf("scan %d found %q; sorted: %v", i, got, sorted)
		}
	}
	r.v.add(slices.Repeat([]shard.Write{{Key: []byte("a")}}, sortBatch+1))
	if got := r.scan([]byte("998"), nil, false, 9); len(got) != 3 || r.v.sorted != nil {
		t.Errorf("after a large batch a scan found %q; %d keys are sorted", got, len(r.v.sorted))
	}
}

// BenchmarkUnflushedBacklog scans one key after each of 12,000 writes.
func BenchmarkUnflushedBacklog(b *testing.B) {
	for b.Loop() {
		var u unflushedWrites
		for i := range 12000 {
			key := fmt.Append(nil, i*7919%12000)
			u.add([]shard.Write{{Key: key}})
			u.sortIfScannedOften()
			u.between(key, append(key, 0))
		}
	}
}

// TestUnflushedScansOneMoment scans while another goroutine adds, stores and drops as fast as it
// can. Each step changes two of a few keys and a counter of steps. A scan must see all keys as one
// step left them, and never go back to an earlier step.
func TestUnflushedScansOneMoment(t *testing.T) {
	const keys, steps = 6, 1500
	r := newViewRig(t)
	var after [steps + 1][keys]uint64
	key := func(i int) string { return fmt.Sprint("k", i) }
	var done atomic.Uint64 // steps
	var wg sync.WaitGroup
	for i := range 3 {
		wg.Go(func() {
			for last := uint64(0); last < steps; {
				least := done.Load()
				var n uint64
				var got [keys]uint64
				err := r.v.scan(r.stored, []byte("k"), []byte("l"), i == 1, func(k, v []byte) bool {
					x := binary.BigEndian.Uint64(v)
					if len(k) == 1 {
						n = x
					} else {
						got[k[1]-'0'] += x
					}
					return true
				})
				if err != nil || n < max(least, last) || got != after[n] {
					t.Errorf("step %d and %v are seen after step %d; want %v; %v", n, got,
						max(least, last), after[n], err)
					return
				}
				last = n
			}
		})
	}
	rng := rand.New(rand.NewPCG(3, 4))
	var waiting, sealed []shard.Write
	for n := uint64(1); n <= steps; n++ {
		after[n] = after[n-1]
		ws := []shard.Write{set("k", n)}
		for range 2 {
			i := rng.IntN(keys)
			after[n][i] = n
			if rng.IntN(4) == 0 {
				after[n][i] = 0
				ws = append(ws, remove(key(i)))
				continue
			}
			ws = append(ws, set(key(i), n))
		}
		r.v.add(ws)
		done.Store(n)
		waiting = append(waiting, ws...)
		switch what := rng.IntN(3); {
		case what == 0 && len(sealed) == 0:
			r.v.seal()
			sealed, waiting = waiting, nil
		case what == 1:
			r.store(sealed)
			r.v.drop()
			sealed = nil
		}
	}
	wg.Wait()
}
