package replica

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// keyModel is the set of keys that a shard has.
type keyModel struct {
	rng  *rand.Rand
	keys map[string]bool
	used int // keys below this number have been written at some time
}

func modelKey(n int) string { return fmt.Sprintf("k%05d", n) }

// batch returns random writes, and applies them to the model. Most are of new keys.
func (m *keyModel) batch() (ws []shard.Write) {
	for range 1 + m.rng.IntN(3) {
		old := m.rng.IntN(m.used + 1)
		from, to := modelKey(old), modelKey(old+5)
		switch m.rng.IntN(8) {
		case 0:
			ws = append(ws, remove(from))
			delete(m.keys, from)
		case 1:
			ws = append(ws, removeRange(from, to))
			maps.DeleteFunc(m.keys, func(k string, _ bool) bool { return from <= k && k < to })
		case 2:
			ws, m.keys[from] = append(ws, set(from, 1)), true
		default:
			ws, m.keys[modelKey(m.used)] = append(ws, set(modelKey(m.used), 1)), true
			m.used++
		}
	}
	return ws
}

// check reads every key that was ever written, and some more.
func (m *keyModel) check(l shard.Lease) error {
	for n := range m.used + 20 {
		key := modelKey(n)
		if _, ok, err := l.Get([]byte(key)); err != nil || ok != m.keys[key] {
			return fmt.Errorf("%s is found: %v, %v", key, ok, err)
		}
	}
	return nil
}

// interleaveBuilds puts the steps of builds between batches that are under way, at random.
func interleaveBuilds(t *testing.T, seed uint64) error {
	m := &keyModel{rng: rand.New(rand.NewPCG(seed, 0)), keys: map[string]bool{}}
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	l := r.m.lease
	l.keys.misses.Store(math.MaxInt64) // no build begins by itself
	var before uint64
	var f keyFilter
	builds := 0
	for step := range 400 {
		switch k := m.rng.IntN(6); {
		case k < 2:
			_, err := l.Commit(m.batch())
			noErr(t, err)
		case k == 2:
			r.ticks(1)
			if err := m.check(l); err != nil {
				return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
			}
		case !l.keys.collecting:
			before = l.collect()
		case f != nil:
			l.install(f)
			f, builds = nil, builds+1
		case l.reads(before):
			f, _ = l.scanKeys()
		}
	}
	if builds < 10 {
		t.Errorf("seed %d: only %d builds", seed, builds)
	}
	return nil
}

func TestFilterHasEveryKey(t *testing.T) {
	for seed := range uint64(5) {
		noErr(t, interleaveBuilds(t, seed))
	}
}

// TestFiltersAcrossOwners: builds begin by themselves, while the shard is handed over, also to a
// replica that a snapshot has filled.
func TestFiltersAcrossOwners(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const logBytes = 2 << 10
	w, nodes := startDrivers(t, logBytes)
	m := &keyModel{rng: rand.New(rand.NewPCG(1, 0)), keys: map[string]bool{}}
	// write goes on until the owner's filter answers reads.
	write := func(among ...*driverNode) (owner *driverNode) {
		batch := m.batch()
		for end, n := time.Now().Add(time.Minute), 0; time.Now().Before(end); n++ {
			owner = owned(t, among...)[0]
			owner.owner.mu.Lock()
			l, _ := owner.owner.leases[0].(*lease)
			owner.owner.mu.Unlock()
			if l == nil {
				continue
			}
			pos, _ := l.Commit(slices.Clone(batch)) // it fails only if the lease has ended
			owner.owner.wait(t, "a commit", func() bool {
				return owner.owner.applied[tenure{0, l.token}] >= pos || l.ended() != nil
			})
			err := m.check(l)
			if l.ended() != nil {
				continue // the next owner gets the batch again, which does no harm
			}
			noErr(t, err)
			if n >= 60 && l.keys.filter.Load() != nil {
				return owner
			}
			batch = m.batch()
		}
		t.Fatal("no filter was built")
		return nil
	}
	for range 3 {
		owner := write(nodes...)
		next := nodes[int(owner.id)%len(nodes)]
		next.stop(t, w)
		owner = write(slices.DeleteFunc(slices.Clone(nodes),
			func(n *driverNode) bool { return n == next })...)
		truncated(t, owner, ring.ShardID(0).Group())
		startDriver(t, w, next, logBytes)
		for end := time.Now().Add(time.Minute); owned(t, nodes...)[0] != next; {
			if time.Now().After(end) {
				t.Fatal("the shard is not handed over")
			}
			_ = owned(t, nodes...)[0].d.HandOver(t.Context(), ring.ShardID(0).Group(), next.id)
			time.Sleep(10 * time.Millisecond)
		}
		if next.d.stats.installed.Load() == 0 {
			t.Error("the new owner has had no snapshot")
		}
	}
	write(nodes...)
}

// TestFilterIsBounded: a scan costs a small multiple of the misses, the node's filters have a
// limit, and a lease that ends gives its part back.
func TestFilterIsBounded(t *testing.T) {
	r := newOwnerRig(t, vfs.NewCrashableMem(), nil)
	l, all := r.m.lease, &r.d.filters.bytes
	var ws []shard.Write
	for n := range 5000 {
		ws = append(ws, set(modelKey(n), 1))
	}
	r.commit(ws...)
	l.refilter()
	if l.keys.filter.Load() != nil || l.keys.paid != scanReach*firstMisses {
		t.Errorf("%d misses pay for a scan of 5,000 keys", firstMisses)
	}
	all.Store(filterBytes)
	l.refilter()
	if l.keys.filter.Load() != nil {
		t.Error("the node's limit is passed")
	}
	all.Store(0)
	l.refilter()
	passed := 0
	for n := range 10_000 {
		if !l.lacks([]byte(modelKey(5000 + n))) {
			passed++
		}
	}
	if passed > 100 || all.Load() == 0 || all.Load() > 5000*8 {
		t.Errorf("%d of 10,000 absent keys pass a filter of %d bytes", passed, all.Load())
	}
	r.m.guard(func() { panic("the test says so") })
	if all.Load() != 0 {
		t.Errorf("%d bytes stay after the lease", all.Load())
	}
}
