package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// uncompacted is a lease whose scans step over all keys that were ever written, as Pebble's do
// before a compaction. A deleted key takes a microsecond.
type uncompacted struct {
	*fake
	keys   []string // sorted
	known  int      // the batches whose keys are there
	steps  int
	onScan func()
}

func (l *uncompacted) Scan(start, end []byte, reverse bool, fn func(k, v []byte) bool) error {
	if !shard.IsObjectKey(start) {
		return l.fake.Scan(start, end, reverse, fn)
	}
	if l.onScan != nil {
		l.onScan()
	}

	l.mu.Lock()
	for ; l.known < l.applied; l.known++ {
		for _, w := range l.batches[l.known] {
			if i, found := slices.BinarySearch(l.keys, string(w.Key)); !found {
				l.keys = slices.Insert(l.keys, i, string(w.Key))
			}
		}
	}
	first, _ := slices.BinarySearch(l.keys, string(start))
	last, _ := slices.BinarySearch(l.keys, string(end))
	keys := l.keys[first:last]
	l.mu.Unlock()

	var spent time.Duration
	for i := range keys {
		if reverse {
			i = len(keys) - 1 - i
		}
		l.mu.Lock()
		value, ok := l.data[keys[i]]
		l.mu.Unlock()

		l.steps++
		if !ok {
			spent += time.Microsecond
			continue
		}
		time.Sleep(spent)
		spent = 0
		if !fn([]byte(keys[i]), bytes.Clone(value)) {
			return nil
		}
	}
	time.Sleep(spent)
	return nil
}

// lister runs events of one object over an uncompacted lease.
type lister struct {
	*world
	lease *uncompacted
	lags  bool // batches stay unapplied
}

func inLister(t *testing.T, fn func(*lister)) {
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		w.l.lose()
		w.wait()
		w.l = &fake{h: w.h, token: 2, data: map[string][]byte{}, work: w.l.work}
		w.l.proves.Store(true)
		l := &lister{world: w, lease: &uncompacted{fake: w.l}}
		w.h.Opened(l.lease)
		fn(l)
	})
}

// event runs fn to its end. Large events need their batches applied, even if l lags.
func (l *lister) event(fn func(context.Context, *actor.Storage) error) {
	l.t.Helper()
	done := make(chan error, 1)
	call := l.do(func(ctx context.Context, p *probe) (string, error) {
		done <- fn(ctx, p.st)
		return "", nil
	})
	if err := <-done; err != nil {
		l.t.Fatal(err)
	}
	for l.wait(); l.h.Metrics().Running > 0 || !l.lags && !call.answered(); l.wait() {
		l.catchUp()
	}
}

func (l *lister) catchUp() {
	if batches, _, _ := l.l.count(); batches > l.l.applied {
		l.l.apply(batches - l.l.applied)
	} else {
		time.Sleep(time.Millisecond)
	}
}

func jobKey(prefix string, i int) string { return fmt.Sprintf("%s%06d", prefix, i) }

// eachKey returns an event that puts or deletes n keys under each prefix.
func eachKey(n int, del bool, prefixes ...string) func(context.Context, *actor.Storage) error {
	return func(ctx context.Context, st *actor.Storage) (err error) {
		for i := 0; i < n*len(prefixes) && err == nil; i++ {
			key := jobKey(prefixes[i/n], i%n)
			if del {
				_, err = st.Delete(ctx, key)
			} else {
				err = st.Put(ctx, key, i)
			}
		}
		return err
	}
}

// wantLast lists, and checks the last key of the result.
func wantLast(ctx context.Context, st *actor.Storage, o actor.ListOptions, key string) error {
	got, err := st.List(ctx, o)
	if err == nil && (len(got) != o.Limit || got[len(got)-1].Key != key) {
		return fmt.Errorf("%+v: %v, want %q at the end", o, got, key)
	}
	return err
}

func pop(ctx context.Context, st *actor.Storage, o actor.ListOptions, key string) error {
	errList := wantLast(ctx, st, o, key)
	_, err := st.Delete(ctx, key)
	return errors.Join(errList, err)
}

// listLoops are loops that list and write. round is one of n rounds.
var listLoops = []struct {
	name            string
	filled, deleted []string // prefixes
	round           func(ctx context.Context, st *actor.Storage, i, n int) error
}{
	{"drain", []string{"a"}, nil, func(ctx context.Context, st *actor.Storage, i, _ int) error {
		return pop(ctx, st, actor.ListOptions{Limit: 1}, jobKey("a", i))
	}},
	{"drain in reverse", []string{"a"}, nil,
		func(ctx context.Context, st *actor.Storage, i, n int) error {
			return pop(ctx, st, actor.ListOptions{Limit: 1, Reverse: true}, jobKey("a", n-1-i))
		}},
	{"drain two prefixes", []string{"a", "b"}, nil,
		func(ctx context.Context, st *actor.Storage, i, _ int) error {
			return errors.Join(pop(ctx, st, actor.ListOptions{Limit: 1, Prefix: "a"}, jobKey("a", i)),
				pop(ctx, st, actor.ListOptions{Limit: 1, Prefix: "b"}, jobKey("b", i)))
		}},
	{"drain behind a key that stays", []string{"b"}, nil,
		func(ctx context.Context, st *actor.Storage, i, _ int) error {
			return errors.Join(st.Put(ctx, "a", i),
				pop(ctx, st, actor.ListOptions{Limit: 2}, jobKey("b", i)))
		}},
	{"drain after rollbacks", []string{"a"}, nil,
		func(ctx context.Context, st *actor.Storage, i, _ int) error {
			try := func(ctx context.Context, _ *actor.Tx) error {
				return pop(ctx, st, actor.ListOptions{Limit: 1}, jobKey("a", i))
			}
			undone := st.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
				return errors.Join(try(ctx, tx), tx.Rollback())
			})
			return errors.Join(undone, st.Transaction(ctx, try))
		}},
	{"append", nil, nil, appendRound},
	{"append over deleted keys", []string{"a"}, []string{"a"}, appendRound},
	{"poll behind deleted keys", []string{"a", "b"}, []string{"a"},
		func(ctx context.Context, st *actor.Storage, _, _ int) error {
			return wantLast(ctx, st, actor.ListOptions{Limit: 1}, jobKey("b", 0))
		}},
}

func appendRound(ctx context.Context, st *actor.Storage, i, _ int) error {
	return errors.Join(st.Put(ctx, jobKey("a", i), i),
		wantLast(ctx, st, actor.ListOptions{Limit: 1, Reverse: true}, jobKey("a", i)))
}

// The work of a loop is what it allocates, and the steps of its scans. The slow size overflows.
func TestListDoesNotPayForEarlierWrites(t *testing.T) {
	for _, loop := range listLoops {
		for _, way := range []string{"one event", "unapplied events", "applied events"} {
			work := func(n int) (allocated, steps int) {
				inLister(t, func(l *lister) {
					l.lags = way == "unapplied events"
					l.event(eachKey(n, false, loop.filled...))
					l.event(eachKey(n, true, loop.deleted...))
					rounds := map[bool]int{true: n, false: 10}[way == "one event"]

					var before, after runtime.MemStats
					runtime.ReadMemStats(&before)
					for from := 0; from < n; from += rounds {
						l.event(func(ctx context.Context, st *actor.Storage) (err error) {
							for i := from; i < from+rounds && err == nil; i++ {
								err = loop.round(ctx, st, i, n)
							}
							return err
						})
					}
					runtime.ReadMemStats(&after)
					allocated, steps = int(after.TotalAlloc-before.TotalAlloc), l.lease.steps
				})
				return allocated / n, steps / n
			}

			few, many := 500, slowtest.Pick(2000, 12_000)
			usual, _ := work(few)
			if allocated, steps := work(many); allocated > 2*usual || steps > 32 {
				t.Errorf("%s, in %s: each of %d rounds takes %d bytes and %d steps; each of %d, %d bytes",
					loop.name, way, many, allocated, steps, few, usual)
			}
		}
	}
}

// A listing of many writes reads them in several windows.
func TestListSeesAllOfAConcurrentWriteOrNone(t *testing.T) {
	inLister(t, func(l *lister) {
		l.event(eachKey(200, false, "b"))
		l.event(func(ctx context.Context, st *actor.Storage) error {
			err := errors.Join(eachKey(200, true, "b")(ctx, st),
				st.PutMany(ctx, map[string]any{"a": 1, "c": 1}))
			for range 10 {
				_, _ = st.List(ctx, actor.ListOptions{Limit: 2})
			}

			l.lease.onScan = func() {
				l.lease.onScan = nil
				err = errors.Join(err, st.PutMany(ctx, map[string]any{"a": 2, "c": 2}))
			}
			got, errList := st.List(ctx, actor.ListOptions{Limit: 2})
			if len(got) != 2 ||
				!bytes.Equal(hosting.SharedBytes(got[0].Value), hosting.SharedBytes(got[1].Value)) {
				t.Errorf("got %v", got)
			}
			return errors.Join(err, errList)
		})
	})
}

// gapModel is a map with so many keys that its storage is listed through windows and gaps.
type gapModel struct {
	rnd *rand.Rand
	now map[string]int
}

const gapKeys = 600

func (m *gapModel) key(i int) string { return jobKey(string(rune('a'+i/200)), i) }

// TestListAgreesWithASortedMap writes and deletes runs of keys, in transactions and in events that
// are applied late, and lists in between.
func TestListAgreesWithASortedMap(t *testing.T) {
	for seed := range slowtest.Pick[uint64](12, 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &gapModel{rnd: rand.New(rand.NewPCG(seed, 2)), now: map[string]int{}}
			inLister(t, func(l *lister) {
				for i := range 12 {
					l.lags = m.rnd.IntN(2) == 0
					l.event(func(ctx context.Context, st *actor.Storage) error {
						if seed%8 == 0 && i == 5 { // the rest of the event overflows
							if err := eachKey(actor.MaxBatchKeys, false, "z")(ctx, st); err != nil {
								return err
							}
						}
						return m.run(ctx, st, 5+m.rnd.IntN(60), 0)
					})
				}
			})
		})
	}
}

func (m *gapModel) run(ctx context.Context, st *actor.Storage, ops, depth int) (err error) {
	for ; ops > 0 && err == nil; ops-- {
		switch n := m.rnd.IntN(200); {
		case n == 0 && depth == 0:
			clear(m.now)
			err = st.DeleteAll(ctx)
		case n < 16 && depth < 3:
			err = m.transact(ctx, st, depth)
		case n < 30:
			err = m.write(ctx, st, m.rnd.IntN(300), m.rnd.IntN(3) > 0)
		case n < 70:
			err = m.write(ctx, st, 1, m.rnd.IntN(3) == 0)
		default:
			err = m.list(ctx, st)
		}
	}
	return err
}

func (m *gapModel) transact(ctx context.Context, st *actor.Storage, depth int) error {
	before := maps.Clone(m.now)
	return st.Transaction(ctx, func(ctx context.Context, tx *actor.Tx) error {
		if err := m.run(ctx, st, m.rnd.IntN(12), depth+1); err != nil || m.rnd.IntN(2) == 0 {
			return err
		}
		m.now = before
		return tx.Rollback()
	})
}

// write puts n neighbouring keys, and deletes them again if del is set.
func (m *gapModel) write(ctx context.Context, st *actor.Storage, n int, del bool) (err error) {
	first, fills := m.rnd.IntN(gapKeys), !del || m.rnd.IntN(2) == 0
	for i := first; i < min(first+n, gapKeys) && err == nil; i++ {
		key := m.key(i)
		if fills {
			m.now[key] = m.rnd.IntN(1000)
			err = st.Put(ctx, key, m.now[key])
		}
		if del && err == nil {
			delete(m.now, key)
			_, err = st.Delete(ctx, key)
		}
	}
	return err
}

func (m *gapModel) list(ctx context.Context, st *actor.Storage) error {
	o := actor.ListOptions{Reverse: m.rnd.IntN(2) == 0, End: "z",
		Limit: []int{0, 1, 1, 2, 5, 100}[m.rnd.IntN(6)]}
	key := m.key(m.rnd.IntN(gapKeys))
	switch m.rnd.IntN(5) {
	case 0:
		o.Start = key
	case 1:
		o.End = key
	case 2:
		o.Prefix = key[:1+m.rnd.IntN(6)]
	}

	var got, want []string
	for _, k := range slices.Sorted(maps.Keys(m.now)) {
		if o.Start <= k && k < o.End && strings.HasPrefix(k, o.Prefix) {
			want = append(want, fmt.Sprint(k, "=", m.now[k]))
		}
	}
	if o.Reverse {
		slices.Reverse(want)
	}
	if o.Limit > 0 {
		want = want[:min(len(want), o.Limit)]
	}

	entries, err := st.List(ctx, o)
	for _, e := range entries {
		var v int
		err = errors.Join(err, e.Decode(&v))
		got = append(got, fmt.Sprint(e.Key, "=", v))
	}
	if err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("%+v:\n got %q\nwant %q", o, got, want)
	}
	return err
}
