package store

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// smallFS has a size, and notes whether the database has ever outgrown it.
type smallFS struct {
	vfs.FS
	size       atomic.Int64
	overflowed atomic.Bool
}

func (s *smallFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free := s.size.Load()
	names, _ := s.List("/d/db")
	for _, name := range names {
		if info, err := s.Stat("/d/db/" + name); err == nil {
			free -= info.Size()
		}
	}
	if free <= 0 {
		s.overflowed.Store(true)
	}
	return vfs.DiskUsage{AvailBytes: uint64(max(free, 0)), TotalBytes: uint64(s.size.Load())}, nil
}

func (s *smallFS) Remove(name string) error {
	_, _ = s.GetDiskUsage("") // the disk is fullest just before
	return s.FS.Remove(name)
}

// withSmallDisk runs an engine with two empty replicas on 32 MiB, in virtual time.
func withSmallDisk(t *testing.T, test func(*testing.T, *Engine, *smallFS)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fs := &smallFS{FS: vfs.NewMem()}
		fs.size.Store(32 << 20)
		opts := testOptions(fs)
		opts.MemTableBytes = defaultMemTableBytes
		e, err := Open("/d", opts)
		must(t, err)
		defer e.Close()
		must(t, errors.Join(e.CreateReplica(1, 1, nil), e.CreateReplica(2, 1, nil)))

		ctx, cancel := context.WithCancel(t.Context())
		var reclaimer sync.WaitGroup
		reclaimer.Go(func() { e.Reclaim(ctx) })
		defer reclaimer.Wait()
		defer cancel()
		time.Sleep(5 * time.Minute) // until Reclaim is idle

		test(t, e, fs)
		if fs.overflowed.Load() {
			t.Error("the disk was full, which ends a node")
		}
	})
}

// installLarge offers a snapshot of size bytes, and returns how many the engine has taken.
func installLarge(e *Engine, g ring.GroupID, size int, announced uint64) (taken int, _ error) {
	in, err := e.AdmitInstall(g, announced)
	if err != nil {
		return 0, err
	}
	for ; taken < size; taken += largeBytes {
		w := makeLarge(taken / largeBytes)
		if err := in.Add(w.Key, w.Value); err != nil {
			return taken, errors.Join(err, in.Abort())
		}
	}

	b := e.NewBatch()
	defer b.Close()
	return taken, errors.Join(in.Stage(b), b.Commit(true))
}

func TestSnapshotThatDidNotFitIsFreedAndWaitsForRoom(t *testing.T) {
	withSmallDisk(t, func(t *testing.T, e *Engine, fs *smallFS) {
		const size = 32 << 20
		attempts := 0
		for range 40 {
			taken, err := installLarge(e, 1, size, 0)
			if !errors.Is(err, ErrSnapshotTooLarge) || !e.Disk().Low() {
				t.Fatalf("got %v and %+v, want a refusal", err, e.Disk())
			}
			if taken > 0 {
				attempts++
			}
			time.Sleep(2 * time.Second)
		}
		time.Sleep(2 * reclaimRound)
		if left := e.Stats().DiskBytes; attempts != 2 || left > 1<<20 {
			t.Errorf("%d attempts have left %d KiB, want 2 that leave nothing", attempts, left>>10)
		}

		fs.size.Store(128 << 20)
		_, err := installLarge(e, 1, size, 0)
		must(t, err)
		expectLarge(t, e.StateReader(1), 0, size/largeBytes)
	})
}

func TestAnnouncedSnapshotsShareTheRoom(t *testing.T) {
	withSmallDisk(t, func(t *testing.T, e *Engine, _ *smallFS) {
		const size = 13 << 20
		first, err := e.AdmitInstall(1, size)
		must(t, err)
		if _, err := e.AdmitInstall(2, size); !errors.Is(err, ErrSnapshotTooLarge) {
			t.Fatalf("the second snapshot gets %v, want a refusal", err)
		}

		must(t, first.Abort()) // a failure of another kind causes no pause
		_, err = installLarge(e, 1, size, size)
		must(t, err)
	})
}

func TestInstallPauseDoublesWithinItsBound(t *testing.T) {
	var p installPlan
	var attempts []int
	offer := installOffer{room: 1 << 30, isAlone: true}
	for second := range 2200 {
		if now := time.Unix(int64(second), 0); p.admit(now, offer) {
			attempts = append(attempts, second)
			p.noteFailure(now, offer)
		}
	}
	if want := []int{0, 30, 90, 210, 450, 930, 1530, 2130}; !slices.Equal(attempts, want) {
		t.Errorf("attempts at %v s, want %v", attempts, want)
	}
}

func TestWhatEndsAnInstallPause(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		name  string
		after time.Duration
		offer installOffer
		want  bool
	}{
		{"nothing has changed", 0, installOffer{9 * gib, 10 * gib, true}, false},
		{"a larger disk", 0, installOffer{9 * gib, 15 * gib, false}, true},
		{"deleted data", 0, installOffer{5 * gib, 10 * gib, false}, true},
		{"a sender that gives no size", 0, installOffer{0, 10 * gib, true}, false},
		{"beside another", time.Hour, installOffer{9 * gib, 10 * gib, false}, false},
		{"known to be too large", time.Minute, installOffer{20 * gib, 15 * gib, true}, false},
		{"the size may be wrong", maxInstallPause, installOffer{20 * gib, 15 * gib, true}, true},
		{"tiny, on a full disk", 0, installOffer{1000, 0, false}, true},
	} {
		var p installPlan
		began := time.Unix(0, 0)
		p.noteFailure(began, installOffer{size: 9 * gib, room: 10 * gib})
		if got := p.admit(began.Add(c.after), c.offer); got != c.want {
			t.Errorf("%s: admit = %t, want %t", c.name, got, c.want)
		}
	}
}

func TestSizeOfAStateLeavesOutItsNeighbours(t *testing.T) {
	e := openTest(t, vfs.NewMem(), "/d")
	must(t, errors.Join(e.CreateReplica(1, 1, nil), e.CreateReplica(2, 1, nil)))
	b := e.NewBatch()
	defer b.Close()
	for i := range 160 {
		b.ApplyWrites(1, []shard.Write{makeLarge(i)})
	}
	b.ApplyWrites(2, []shard.Write{{Key: []byte("a"), Value: make([]byte, 100)}})
	must(t, errors.Join(b.Commit(true), e.flush(t.Context())))

	for g, want := range map[ring.GroupID]uint64{1: 160 * largeBytes, 2: 100} {
		f, err := e.Freeze(g)
		must(t, err)
		if got, err := f.EstimateSize(); err != nil || got < want/2 || got > want*5/4 {
			t.Errorf("%v: %d bytes and %v, want about %d", g, got, err, want)
		}
	}
}

func TestAbortedSnapshotLeavesAnIdleDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeObjects(t, nil, 0)
		in, err := s.e.AdmitInstall(1, 0)
		must(t, err)
		for i := range 48 {
			w := makeLarge(i)
			must(t, in.Add(w.Key, w.Value))
		}
		must(t, errors.Join(s.e.compactData(t.Context(), nil), in.Abort()))

		s.reclaimFor(2 * reclaimRound)
		if left := s.diskBytes(); left > 100<<10 {
			t.Errorf("%d KiB are left", left>>10)
		}
	})
}
