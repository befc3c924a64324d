package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// lateMount returns two chains, of which the second began without the mount.
func lateMount(t *testing.T, keep time.Duration) *life {
	l := newLife(t, 1, keep, false)
	l.work(2 * oneDay)
	l.disk.away.Store(true)
	l.must(l.restart())
	l.work(time.Hour)
	l.disk.away.Store(false)
	l.work(oneDay)
	return l
}

func TestEarlierChainIsFoundVerifiedAndInTheEndPruned(t *testing.T) {
	l := lateMount(t, 4*oneDay)
	l.must(errors.Join(l.tidy(true), l.check()))
	r, err := l.open().Verify(t.Context(), t.TempDir(), nil)
	if err != nil || len(r.Faults) > 0 || r.Files != len(l.paths("", "")) {
		t.Fatalf("%+v, %v", r, err)
	}
	l.change(l.logFile(3), flipLast)
	r, err = l.open().Verify(t.Context(), t.TempDir(), nil)
	l.must(err)
	wantText(t, r.Faults, l.logFile(3))

	l = lateMount(t, 4*oneDay)
	for range 5 {
		l.work(oneDay)
		l.must(l.tidy(true))
	}
}

func TestWriterWaitsForItsFiles(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(oneDay)
	for _, restart := range []bool{false, true} {
		l.disk.away.Store(true)
		if restart {
			l.w = nil
		}
		if err := l.step(time.Hour, time.Hour); !errors.Is(err, ErrGone) {
			t.Fatalf("without the mount: %v", err)
		}
		if left, _ := l.disk.List(t.Context(), ""); len(left) > 0 {
			t.Fatalf("the local disk has %v", left)
		}
		l.disk.away.Store(false)
		l.work(time.Hour)
	}
	if sum, err := l.open().Summary(t.Context()); err != nil || len(sum.Spans) != 1 {
		t.Errorf("%+v, %v", sum, err)
	}

	for _, path := range l.paths("", "") {
		l.change(path, remove)
	}
	wantText(t, l.step(time.Hour, time.Hour), "backup now --full")
	l.acked = nil // the cluster forgets its files
	l.work(oneDay)
	l.must(l.check())
}

// pruneWithFlicker prunes a tidy backup many times, and the mount misses each request in turn.
func pruneWithFlicker(t *testing.T) error {
	l := lateMount(t, 2*oneDay)
	l.must(l.tidy(true))
	b, err := Open(t.Context(), l.disk, modelCluster)
	l.must(err)
	l.disk.below.Before = func(context.Context, string, string) error {
		l.disk.away.Store(false)
		return nil
	}
	var countdown atomic.Int64
	l.bucket.Before = func(context.Context, string, string) error {
		if countdown.Add(-1) == 0 {
			l.disk.away.Store(true)
		}
		return nil
	}
	for n := int64(1); countdown.Load() <= 0; n++ {
		countdown.Store(n)
		if done, _ := b.Prune(t.Context(), PruneOptions{Keep: l.keep}); done.Files > 0 {
			return fmt.Errorf("%d files went when the mount missed request %d", done.Files, n+1)
		}
		l.disk.away.Store(false)
	}
	return nil
}

func TestMountThatFlickersCostsNoFile(t *testing.T) {
	if err := pruneWithFlicker(t); err != nil {
		t.Error(err)
	}
}

func TestFullDiskIsTidiedByAWriterThatHasStoredNothing(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(3 * oneDay)
	l.disk.full.Store(true)
	l.must(l.restart())
	before := len(l.paths("", ""))
	dry, err := l.open().Prune(t.Context(), PruneOptions{Keep: time.Hour, DryRun: true})
	l.must(err)
	var told Pruned
	l.w.cfg.Pruned = func(p Pruned) { told = p }
	l.keep, l.promised = time.Hour, l.now-time.Hour
	l.w.SetKeep(l.keep)
	l.must(errors.Join(l.tidy(true), l.check()))
	if gone := before - len(l.paths("", "")); gone == 0 || told.Files != gone || told != dry {
		t.Errorf("%d files are gone; told %+v, foreseen %+v", gone, told, dry)
	}
}

func TestNewestRestorePointStaysUntilThereIsAnother(t *testing.T) {
	l := newLife(t, 1, oneDay, true)
	l.work(oneDay)
	l.write(20)
	l.lost[0] = l.last(0)
	for range 5 {
		l.round(l.w, oneDay, true)
		l.must(l.tidy(false))
	}
	p, got, err := restore(t.Context(), l.open(), When{})
	l.must(err)
	l.must(l.differs(p, got))
	l.must(l.step(30*oneDay, time.Hour))
	l.must(errors.Join(l.tidy(true), l.check()))
}

func TestClockThatWasAheadDoesNotStopRetention(t *testing.T) {
	l := newLife(t, 1, oneDay, true)
	l.work(oneDay)
	l.round(l.w, 365*oneDay, true)
	l.now -= 365 * oneDay
	l.work(5 * oneDay)
	l.must(l.w.Tidy(t.Context()))
	l.must(errors.Join(l.tidy(true), l.check()))
}

func TestClockThatJumpsAboutInThePastCostsNoFile(t *testing.T) {
	l := newLife(t, 1, 7*oneDay, true)
	l.work(2 * oneDay)
	l.now -= 365 * oneDay
	l.work(oneDay)
	l.now += 100 * oneDay
	l.work(oneDay)
	l.must(l.tidy(false))
}

func TestInterruptedPruneLeavesNoFault(t *testing.T) {
	l := newLife(t, 1, oneDay, true)
	l.work(4 * oneDay)
	l.bucket.Before = func(_ context.Context, op, name string) error {
		if op == "delete" && strings.Contains(name, "/0000000/0000000005-") {
			return errors.New("denied")
		}
		return nil
	}
	wantText(t, l.w.Tidy(t.Context()), "denied")
	l.must(l.check())
	l.bucket.Before = nil
	l.must(l.tidy(true))
}

func TestFullBackupNeedsNoEarlierFile(t *testing.T) {
	m := newModel(t, 1, 0)
	for range 4 {
		m.write(20)
		m.round(m.w, time.Second, true)
		m.storeBases(m.w)
	}
	m.change(m.logFile(3), flipLast)
	r, err := m.open().Verify(t.Context(), t.TempDir(), nil)
	m.must(err)
	wantText(t, r.Notes, "backup now --full")
	earlier := m.paths("", "")
	m.w.Full()
	for _, stale := range []int{modelShards, 0} {
		m.storeBases(m.w)
		if m.w.State().Stale != stale || m.w.State().Lacking != 0 {
			t.Fatalf("%+v, want %d stale", m.w.State(), stale)
		}
		m.round(m.w, time.Second, true)
	}
	for _, path := range earlier {
		m.change(path, remove)
	}
	p, got, err := restore(t.Context(), m.open(), When{})
	m.must(err)
	m.must(m.differs(p, got))
}

func TestListingShowsAFileThatIsCutShort(t *testing.T) {
	for _, number := range []int{8, 10, 12} {
		m := twoBases(t)
		path := m.logFile(number)
		m.change(path, damages["cut"])
		sum, err := m.open().Summary(t.Context())
		m.must(err)
		wantText(t, sum.Notes, path)
		if want := []Span{{m.moments[0].Moment, m.moments[number-2].Moment}}; !slices.Equal(
			sum.Spans, want) {
			t.Errorf("spans %v, want %v", sum.Spans, want)
		}
		wantText(t, m.w.Tidy(t.Context()), path, "need a new base")
		if st := m.newWriter().State(); st.Lacking != modelShards {
			t.Errorf("the next writer builds on %s: %+v", path, st)
		}
	}
}
