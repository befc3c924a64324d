package store

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// startScrub runs Scrub until the returned function is called.
func startScrub(e *Engine, every time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { e.Scrub(ctx, every) })
	return func() {
		cancel()
		wg.Wait()
	}
}

func TestScrubFindsDamageThatNobodyReads(t *testing.T) {
	for _, kind := range []string{tableSuffix, blobSuffix, "MANIFEST"} {
		for how := range spoilers {
			t.Run(kind+" "+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					fs, _ := makeMember(t)
					e := openTest(t, fs, "/d")
					defer startScrub(e, time.Hour)()
					time.Sleep(firstScrub + time.Minute)
					first := e.Scrubbed()
					if first.IsZero() || e.KnownDamage() != "" {
						t.Fatalf("the first scrub has ended at %v, with %q", first, e.KnownDamage())
					}

					path := findFile(t, fs, kind)
					spoil(t, fs, path, how)
					time.Sleep(time.Hour)
					if !strings.Contains(e.KnownDamage(), fs.PathBase(path)) || e.Scrubbed() != first {
						t.Errorf("the damage is %q, and a scrub has ended at %v", e.KnownDamage(),
							e.Scrubbed())
					}
				})
			})
		}
	}
}

func TestWholeScrubWithoutDamageEndsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, _ := makeMember(t)
		f := &failing{what: func(o errorfs.Op) bool { return isBlob(o.Path) && o.Kind == errorfs.OpOpen }}
		e := openTest(t, errorfs.Wrap(fs, f), "/d")
		f.set(syscall.EIO)
		stop := startScrub(e, time.Hour)
		time.Sleep(2 * time.Hour)
		stop()
		must(t, e.Close())

		e = openTest(t, fs, "/d")
		if e.KnownDamage() == "" {
			t.Fatal("the damage is forgotten")
		}
		stop = startScrub(e, 7*24*time.Hour)
		time.Sleep(time.Minute)
		stop()
		must(t, e.Close())
		if cause := openTest(t, fs, "/d").KnownDamage(); cause != "" {
			t.Errorf("the repaired disk still has the damage %q", cause)
		}
	})
}

func TestScrubKeepsItsRateAndItsPeriodThroughARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const values, week = 128, 7 * 24 * time.Hour // 8 MiB
		var opened atomic.Int64
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(o errorfs.Op) error {
			if o.Kind == errorfs.OpOpen && isBlob(o.Path) {
				opened.Add(1)
			}
			return nil
		}))
		e := openTest(t, fs, "/d")
		storeLarge(t, e, values)

		began := time.Now().Add(firstScrub)
		stop := startScrub(e, week)
		time.Sleep(time.Hour)
		stop()
		ended := e.Scrubbed()
		if took := ended.Sub(began); took < 3800*time.Millisecond || took > 4400*time.Millisecond {
			t.Errorf("8 MiB took %v, want 4 s", took)
		}

		must(t, e.Close())
		e = openTest(t, fs, "/d")
		defer startScrub(e, week)()
		before := opened.Load()
		time.Sleep(week - 2*time.Hour)
		if !e.Scrubbed().Equal(ended) || opened.Load() != before {
			t.Errorf("a scrub has run before its time, and ended at %v", e.Scrubbed())
		}
		time.Sleep(2 * time.Hour)
		if !e.Scrubbed().After(ended) {
			t.Error("the next scrub is late")
		}
	})
}

func TestScrubBesideCompactionsFindsNothing(t *testing.T) {
	e := openTest(t, vfs.NewMem(), "/d")
	storeLarge(t, e, 16)
	files, err := e.listDataFiles()
	must(t, err)

	deleteEvery(t, e, 2, 16)
	reclaimAll(t, e)
	awaitBlobsOf(t, e.fs, 8)
	for _, f := range files { // most are gone
		must(t, e.checkLiveFile(t.Context(), f, func(int) error { return nil }))
	}
	must(t, e.CheckFiles(t.Context())) // also the rewritten ones
}
