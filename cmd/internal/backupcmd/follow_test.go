package backupcmd

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
	"github.com/ringfence/ringfence/store/shard"
)

// followed is a cluster without nodes and its standby, in virtual time.
type followed struct {
	t     *testing.T
	files *bucket.Memory
	first *backuptest.Cluster
	run   *standbyRun
	stop  func()

	lists, requests atomic.Int64 // of the standby
}

type standbyKey struct{}

func withStandby(t *testing.T, test func(*followed)) {
	synctest.Test(t, func(t *testing.T) {
		f := &followed{t: t, files: bucket.NewMemory()}
		f.files.Before = func(ctx context.Context, op, _ string) error {
			if ctx.Value(standbyKey{}) != nil {
				f.requests.Add(1)
				if op == "list" {
					f.lists.Add(1)
				}
			}
			return nil
		}
		f.first = backuptest.New(t, f.files, 1, 1)
		order(f.first)

		a := &shell.App{Out: io.Discard, Err: io.Discard}
		flags := &restoreFlags{keys: new(keyFiles), follow: standbyFlags{every: 2 * time.Second},
			cfg: restore.Config{Data: "/new", Bucket: f.files, Cluster: f.first.ID.String(),
				Store: store.Options{FS: vfs.NewMem()}}}
		standby, err := restore.OpenStandby(t.Context(), flags.cfg)
		if err != nil {
			t.Fatal(err)
		}
		f.run = &standbyRun{restoreFlags: flags, a: a, standby: standby, shown: a.NewProgress(),
			source: sourceWatch{bucket: f.files, every: flags.follow.every}}

		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), standbyKey{}, true))
		var wg sync.WaitGroup
		wg.Go(func() { _ = f.run.keepUp(ctx) })
		f.stop = sync.OnceFunc(func() {
			cancel()
			wg.Wait()
			_ = standby.Close()
		})
		defer f.stop()
		time.Sleep(time.Second)
		test(f)
	})
}

func order(c *backuptest.Cluster) (bookmark string) {
	c.Commit("C", "o", shard.Write{Key: append(shard.ObjectPrefix("C", "o"), 'n'), Value: []byte{1}})
	return c.StorePoint()
}

// restoreFirst starts a cluster that was restored from the first one.
func (f *followed) restoreFirst(o backup.Origin, isHeld bool) *backuptest.Cluster {
	c := backuptest.New(f.t, f.files, 2, 1)
	o.Restored, o.Cluster = true, f.first.ID.String()
	c.Origin = o
	c.CommitTo(0, shard.Write{Key: shard.RestoredKey(), Value: shard.AppendRestored(nil, time.Now())})
	if isHeld {
		c.CommitTo(0, shard.Hold{Since: 1}.Write("", ""))
	}
	time.Sleep(time.Second)
	c.StorePoint()
	return c
}

func (f *followed) want(path, text string) {
	f.t.Helper()
	w := httptest.NewRecorder()
	f.run.status.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	if !strings.Contains(w.Body.String(), text) {
		f.t.Fatalf("%s says %q, want %q", path, w.Body, text)
	}
}

// idle lets each cluster write a file a minute. The standby must be ready throughout.
func (f *followed) idle(minutes int, clusters ...*backuptest.Cluster) {
	f.t.Helper()
	for range minutes {
		for _, c := range clusters {
			for range 60 / len(clusters) {
				time.Sleep(time.Second)
				f.want("/readyz", "ok\n")
			}
			c.StoreLog()
		}
	}
}

// wantTakeover looks for a text in the takeover's error, or else in its bookmark and notes.
func (f *followed) wantTakeover(cluster, text string) {
	f.t.Helper()
	f.stop()
	cfg := f.run.cfg
	cfg.Cluster = cluster
	cfg.Replace = true
	r, err := restore.Run(f.t.Context(), cfg)
	got := fmt.Sprint(err)
	if err == nil {
		got = fmt.Sprint(r.Moment.Name, r.Notes)
	}
	if !strings.Contains(got, text) {
		f.t.Fatalf("the takeover gives %q, want %q", got, text)
	}
}

func TestStandbyOfAnOutlivedClusterIsNotReady(t *testing.T) {
	for _, c := range []struct {
		origin backup.Origin
		isHeld bool
		within time.Duration
	}{
		{backup.Origin{}, false, 13 * time.Second},
		{backup.Origin{Millis: 1, Replaces: true}, true, 13 * time.Second},
		{backup.Origin{Millis: 1}, false, 90 * time.Second},
		{backup.Origin{Millis: 1}, true, 90 * time.Second},
	} {
		withStandby(t, func(f *followed) {
			f.idle(2, f.first)
			next := f.restoreFirst(c.origin, c.isHeld)
			newest := order(next)
			time.Sleep(c.within)

			f.want("/readyz", "--cluster "+next.ID.String())
			f.wantTakeover("", "--cluster "+next.ID.String())
			if c.isHeld {
				f.wantTakeover(f.first.ID.String(), "is left behind")
			} else {
				f.wantTakeover(next.ID.String(), newest+"[]")
			}
		})
	}
}

// A running cluster answers a claim with a file, so it has the newest one until it stands down.
func TestSuccessorCountsWhileItsConfirmationIsAwaited(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		withStandby(t, func(f *followed) {
			f.idle(3, f.first)
			next := f.restoreFirst(backup.Origin{Millis: 1, Replaces: true}, isHeld)
			newest := order(next)
			advice := "--cluster " + next.ID.String()
			time.Sleep(15 * time.Second)
			f.want("/readyz", advice)

			last := f.first.StoreLog()
			for range 60 {
				time.Sleep(time.Second)
				f.want("/readyz", advice)
			}

			f.wantTakeover("", advice)
			if isHeld {
				f.wantTakeover(f.first.ID.String(), last)
			} else {
				f.wantTakeover(next.ID.String(), newest)
			}
		})
	}
}

func TestTakeoverAsksAboutAClaimUntilItsSourceHasOutlastedIt(t *testing.T) {
	withStandby(t, func(f *followed) {
		f.stop()
		next := f.restoreFirst(backup.Origin{Millis: 1, Replaces: true}, false)

		// The files of a rehearsal keep arriving from a copy of the bucket, and confirm nothing.
		writeBoth := func() string {
			next.StoreLog()
			time.Sleep(time.Minute)
			return order(f.first)
		}
		for range 2 {
			writeBoth()
			f.wantTakeover("", "give --cluster "+next.ID.String())
		}
		f.wantTakeover("", writeBoth())
	})
}

func TestStandbyIsReadyAgainAfterATakeoverWasCalledOff(t *testing.T) {
	withStandby(t, func(f *followed) {
		next := f.restoreFirst(backup.Origin{Millis: 1, Replaces: true}, false)
		time.Sleep(15 * time.Second)
		f.want("/readyz", "--cluster "+next.ID.String())

		for range 5 {
			f.first.StoreLog()
			time.Sleep(30 * time.Second)
		}
		f.first.StoreLog()
		f.idle(3, f.first)
		f.wantTakeover("", order(f.first))
	})
}

func TestRestoreTestLeavesAStandbyAlone(t *testing.T) {
	for _, isHeld := range []bool{false, true} {
		withStandby(t, func(f *followed) {
			test := f.restoreFirst(backup.Origin{Millis: 1}, isHeld)
			order(test)
			f.idle(12, test, f.first)
			last := order(f.first)

			time.Sleep(4 * time.Minute)
			if isHeld {
				test.StoreLog()
				f.wantTakeover("", last+"[]")
				return
			}

			f.wantTakeover("", last+"[cluster "+test.ID.String()+" was restored from this one")
			cfg := restore.Config{Data: filepath.Join(f.t.TempDir(), "new"), Bucket: f.files,
				Cluster: test.ID.String(), DryRun: true}
			if _, err := restore.Run(f.t.Context(), cfg); err != nil {
				f.t.Errorf("cannot follow the note: %v", err)
			}
		})
	}
}

func TestTakeoverAsksAfterTheFirstSiteHasOutlivedItsRecovery(t *testing.T) {
	for _, c := range []struct{ isHeld, writes, isWanted bool }{
		{writes: true}, {writes: true, isWanted: true}, {writes: true, isHeld: true}, {},
	} {
		withStandby(t, func(f *followed) {
			f.idle(3, f.first)
			recovery := f.restoreFirst(backup.Origin{Millis: 1}, c.isHeld)
			var recovered string
			if c.writes {
				recovered = order(recovery)
			}
			time.Sleep(2 * time.Minute)
			f.first.ChangeWriter()
			last := order(f.first)

			if c.isHeld || !c.writes {
				f.wantTakeover("", last)
				return
			}
			f.wantTakeover("", "give --cluster "+recovery.ID.String())
			if c.isWanted {
				f.wantTakeover(recovery.ID.String(), recovered)
			} else {
				f.wantTakeover(f.first.ID.String(), last)
			}
		})
	}
}

func TestOldRestorePointFailsReadiness(t *testing.T) {
	withStandby(t, func(f *followed) {
		time.Sleep(200 * time.Second)
		f.want("/readyz", "has written no restore point")
		f.want("/readyz?serving", "ok\n")

		f.first.Every = 10 * time.Minute
		f.first.ChangeWriter()
		f.first.StorePoint()
		time.Sleep(maxIdlePause)
		for range 10 {
			time.Sleep(time.Minute)
			f.want("/readyz", "ok\n")
		}
	})
}

func TestTakeoverNamesTheSuccessorOfARemovedCluster(t *testing.T) {
	withStandby(t, func(f *followed) {
		f.stop()
		f.files = bucket.NewMemory()
		f.run.cfg.Bucket = f.files
		next := f.restoreFirst(backup.Origin{Millis: 1}, false)
		f.wantTakeover("", "--cluster "+next.ID.String())
		f.wantTakeover(next.ID.String(), order(next))
	})
}

func TestIdleStandbyMakesFewRequests(t *testing.T) {
	withStandby(t, func(f *followed) {
		f.lists.Store(0)
		f.requests.Store(0)
		f.idle(60, f.first)

		lists, requests := f.lists.Load(), f.requests.Load()
		t.Logf("%d requests in an hour, of which %d are listings", requests, lists)
		if lists > 48*60 || requests > 56*60 {
			f.t.Error("want at most 56 requests a minute, and 48 listings")
		}
		f.wantTakeover("", order(f.first))
	})
}

// wantOrderWithin stores a restore point, and checks that the standby has it in time.
func (f *followed) wantOrderWithin(limit time.Duration) {
	f.t.Helper()
	want := order(f.first)
	time.Sleep(limit)
	f.stop()
	if got := f.run.standby.Mark().Bookmark; got != want {
		f.t.Errorf("after %v the standby is at %s, want %s", limit, got, want)
	}
}

func TestIdleStandbyGetsAWriteWithinItsInterval(t *testing.T) {
	for quiet := 20500 * time.Millisecond; quiet < 33*time.Second; quiet += 2 * time.Second {
		withStandby(t, func(f *followed) {
			time.Sleep(quiet)
			f.wantOrderWithin(f.run.follow.every)
		})
	}
}

func TestIdleStandbyPollsTheNextDirectoryOfTheLog(t *testing.T) {
	withStandby(t, func(f *followed) {
		for range 999 {
			if strings.Contains(f.first.StoreLog(), "-0000000999") {
				time.Sleep(20500 * time.Millisecond)
				f.wantOrderWithin(f.run.follow.every)
				return
			}
		}
		f.t.Error("the log has not reached the end of its first directory")
	})
}

func TestIdleStandbyFindsANewWriter(t *testing.T) {
	withStandby(t, func(f *followed) {
		f.idle(1, f.first)
		f.first.ChangeWriter()
		f.wantOrderWithin(maxIdlePause)
	})
}

func TestTimeBeforeATakeoverNamesTheReplacedCluster(t *testing.T) {
	withStandby(t, func(f *followed) {
		cfg := restore.Config{Data: filepath.Join(f.t.TempDir(), "new"), Bucket: f.files, DryRun: true}
		cfg.At, _ = backup.ParseWhen("now", time.Now())
		f.restoreFirst(backup.Origin{Replaces: true}, false)

		_, err := restore.Run(f.t.Context(), cfg)
		cfg.Cluster = f.first.ID.String()
		if !strings.Contains(fmt.Sprint(err), "--cluster "+cfg.Cluster) {
			f.t.Errorf("got %v", err)
		}
		if _, err := restore.Run(f.t.Context(), cfg); err != nil {
			f.t.Error(err)
		}
	})
}

func TestTakeoverWarnsOfAClusterThatRanBeside(t *testing.T) {
	withStandby(t, func(f *followed) {
		staging := f.restoreFirst(backup.Origin{Millis: 1}, false)
		f.wantTakeover("", "merely idle")

		time.Sleep(time.Minute)
		last := order(f.first)

		time.Sleep(2 * time.Minute)
		staging.StoreLog()
		f.wantTakeover("", "at the same time")
		f.wantTakeover(f.first.ID.String(), last)
	})
}

func TestSlowFilesOfAnotherClusterDoNotStallAChosenTakeover(t *testing.T) {
	withStandby(t, func(f *followed) {
		f.stop()
		other := f.restoreFirst(backup.Origin{Millis: 1}, true)
		order(other)
		for range 600 {
			time.Sleep(time.Minute)
			other.StoreLog()
		}
		f.files.Before = func(ctx context.Context, _, name string) error {
			if strings.Contains(name, other.ID.String()) {
				return sleep.For(ctx, 200*time.Millisecond)
			}
			return nil
		}

		began := time.Now()
		f.wantTakeover(f.first.ID.String(), "is left behind")
		if took := time.Since(began); took > time.Minute {
			f.t.Errorf("the takeover took %v", took)
		}
	})
}
