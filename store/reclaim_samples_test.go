package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// objectStore is an engine in virtual time whose hourly budget is used up, as on a large node.
// Each object has one value of a given size, and some tiny ones.
type objectStore struct {
	t     *testing.T
	fs    *meteredFS
	e     *Engine
	plan  *reclaimPlan
	index int
}

func objectKey(object int, name string) []byte { return fmt.Appendf(nil, "%06d/%s", object, name) }

func storeObjects(t *testing.T, sizes []int, tiny int) *objectStore {
	s := &objectStore{t: t, fs: &meteredFS{FS: vfs.NewMem()}}
	s.open()
	t.Cleanup(func() { must(t, s.e.Close()) })
	must(t, s.e.CreateReplica(1, 1, nil))
	must(t, s.e.flush(t.Context())) // keeps the deletion of an earlier replica out of the data

	random := rand.NewChaCha8([32]byte{})
	var writes []shard.Write
	for i, size := range sizes {
		value := make([]byte, size)
		_, _ = random.Read(value)
		writes = append(writes, shard.Write{Key: objectKey(i, "value"), Value: value})
		for k := range tiny {
			writes = append(writes, shard.Write{Key: objectKey(i, fmt.Sprint(k)), Value: []byte{1}})
		}
	}
	s.commit(writes...)
	for range 3 { // down to the last level, where old data is
		must(t, s.e.compactData(t.Context(), nil))
	}
	s.reclaimFor(3 * time.Minute)
	return s
}

func (s *objectStore) open() {
	s.plan = newReclaimPlan()
	opts := testOptions(s.fs)
	// With a single level, Pebble would merge each flush into the data by itself.
	opts.baseLevelBytes = 8 << 20
	e, err := Open("/d", opts)
	must(s.t, err)
	s.e = e
}

func (s *objectStore) commit(writes ...shard.Write) {
	b := s.e.NewBatch()
	defer b.Close()
	s.index++
	b.SetRecord(1, RecordHardState, fmt.Append(nil, s.index))
	b.ApplyWrites(1, writes)
	must(s.t, b.Commit(true))
}

func (s *objectStore) remove(objects []int, asRanges bool) {
	var writes []shard.Write
	for _, i := range objects {
		w := shard.Write{Key: objectKey(i, "value"), Delete: true}
		if asRanges {
			w.Key, w.End = objectKey(i, ""), objectKey(i, "~")
		}
		writes = append(writes, w)
	}
	s.commit(writes...)
}

func (s *objectStore) reclaimFor(d time.Duration) {
	for range d / reclaimRound {
		s.plan.budget = 0
		must(s.t, s.e.reclaim(s.t.Context(), s.plan))
		time.Sleep(reclaimRound)
	}
}

func (s *objectStore) diskBytes() int { return int(s.e.Stats().DiskBytes) }

// unaffordable is more data than the budget of one round rewrites.
const unaffordable = 12 << 20

// The promise of the page on sizing. Half of its ten minutes is left for the logs to expire.
func TestDeletedSpaceReturns(t *testing.T) {
	t.Parallel()
	for seed := range slowtest.Pick(12, 72) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkSpaceReturns(t, seed) })
		})
	}
}

func checkSpaceReturns(t *testing.T, seed int) {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	size := 1 << (10 + seed%12)
	percent := []int{20, 20, 25, 33, 50, 100}[random.IntN(6)]
	tiny := random.IntN(min(size>>9, 200))
	asRanges := random.IntN(2) == 0
	isScattered := random.IntN(2) == 0
	isMixed := random.IntN(3) == 0
	restarts := random.IntN(2) == 0
	t.Logf("%d%% of values of %d bytes, each beside %d tiny ones; ranges %t, scattered %t, "+
		"mixed %t, restart %t", percent, size, tiny, asRanges, isScattered, isMixed, restarts)

	var sizes []int
	total := 0
	for total < unaffordable {
		n := size
		if isMixed {
			n = max(size>>random.IntN(8), 1<<10)
		}
		sizes = append(sizes, n)
		total += n
	}
	s := storeObjects(t, sizes, tiny)
	before := s.diskBytes()

	order := random.Perm(len(sizes))
	if !isScattered {
		for i := range order {
			order[i] = (order[0] + i) % len(order)
		}
	}
	count, deleted := 0, 0
	for ; deleted < total*percent/100; count++ {
		deleted += sizes[order[count]]
	}
	s.remove(order[:count], asRanges)
	if restarts {
		must(t, s.e.Close())
		s.open()
	}
	s.reclaimFor(5 * time.Minute)

	if freed := before - s.diskBytes(); freed < deleted-before/50 {
		t.Errorf("%d of %d KiB are deleted, and %d have returned",
			deleted>>10, before>>10, freed>>10)
	}
	for _, i := range order[count:] {
		value, _, err := s.e.StateReader(1).Get(objectKey(i, "value"))
		if err != nil || len(value) != sizes[i] {
			t.Fatalf("object %d has %d of %d bytes: %v", i, len(value), sizes[i], err)
		}
	}
}

func TestDeletedRangesOfLargeValuesCountAsGarbage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeObjects(t, slices.Repeat([]int{1 << 20}, 12), 0)
		s.remove([]int{1, 4, 7, 10}, true)
		must(t, s.e.flush(t.Context()))
		synctest.Wait()

		d, _, err := s.e.dataTables()
		must(t, err)
		if d.garbage < 3900<<10 || d.garbage > 4300<<10 {
			t.Errorf("4096 KiB are deleted, and %d count as garbage", d.garbage>>10)
		}
	})
}

func TestStateWithFewOrNoDeletionsIsNotRewritten(t *testing.T) {
	t.Parallel()
	for _, size := range []int{4 << 10, 128 << 10} {
		synctest.Test(t, func(t *testing.T) {
			n := unaffordable / size
			s := storeObjects(t, slices.Repeat([]int{size}, n), 1)
			s.fs.written.Store(0)
			s.commit(shard.Write{Key: objectKey(n, "new"), Value: []byte{1}})
			s.reclaimFor(10 * time.Minute)
			for _, drawn := range s.e.space.samples {
				if drawn != nil {
					t.Errorf("values of %d bytes: a table is read without a deletion", size)
				}
			}

			s.remove([]int{0, n / 2, n - 1}, true)
			s.reclaimFor(10 * time.Minute)
			if written := s.fs.written.Load(); written > 100<<10 {
				t.Errorf("values of %d bytes: %d KiB are written", size, written>>10)
			}
		})
	}
}

func TestReclaimCompactsNothingWhileDamageIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeObjects(t, slices.Repeat([]int{1 << 20}, 12), 0)
		s.e.NoteDamage(s.e.Damaged(errors.New("a bad sector")))
		s.remove([]int{1, 4}, true)
		s.fs.written.Store(0)
		s.reclaimFor(10 * time.Minute)
		if written := s.fs.written.Load(); written > 100<<10 || s.e.space.purge.Load() > 0 {
			t.Errorf("%d KiB are written, or blob files are to be rewritten", written>>10)
		}

		s.e.forget(s.e.suspects()[0])
		s.reclaimFor(time.Minute)
		if size := s.diskBytes(); size > 11<<20 {
			t.Errorf("%d KiB are left after the damage has gone", size>>10)
		}
	})
}

func TestRestOfALargeDeletionIsRewrittenOnce(t *testing.T) {
	const gib = 1 << 30
	p := newReclaimPlan()
	p.rewrite(dataTables{bytes: 100 * gib}, true)

	rest := dataTables{bytes: 85 * gib, garbage: 5 * gib, layered: true}
	if !p.rewrite(rest, true) {
		t.Error("a fifth is deleted, and what Pebble has left of it stays")
	}
	if p.rewrite(rest, true) {
		t.Error("the same deletion causes a second rewrite")
	}
}
