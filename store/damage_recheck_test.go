package store

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func blobReads(o errorfs.Op) bool { return o.Kind == errorfs.OpFileReadAt && isBlob(o.Path) }

func wantDamage(t *testing.T, e *Engine, isKnown, isLasting bool) {
	t.Helper()
	if (e.KnownDamage() != "") != isKnown || e.IsDamageLasting() != isLasting ||
		e.hasFile("/d/"+fileDamaged) != isKnown {
		t.Fatalf("the damage is %q, lasting: %v", e.KnownDamage(), e.IsDamageLasting())
	}
}

func wantUnreadable(t *testing.T, e *Engine, value int) {
	t.Helper()
	if _, ok, err := e.StateReader(1).Get(makeLarge(value).Key); ok || !IsUnreadable(err) {
		t.Fatalf("value %d: %v, %v", value, ok, err)
	}
}

func TestReadErrorsThatPassAreForgottenAndDoNotAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, _ := makeMember(t)
		f := &failing{what: blobReads}
		e := openTest(t, errorfs.Wrap(fs, f), "/d")
		defer startScrub(e, time.Hour)()

		for _, errno := range []syscall.Errno{syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT} {
			f.set(errno)
			wantUnreadable(t, e, 1)
			time.Sleep(lastingDamage - time.Second)
			wantDamage(t, e, true, false)

			f.on.Store(nil)
			time.Sleep(2 * recheckPause)
			wantDamage(t, e, false, false)
		}
		expectLarge(t, e.StateReader(1), 0, 4)
	})
}

func TestDamageBecomesLastingThroughRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, _ := makeMember(t)
		blob := findFile(t, fs, blobSuffix)
		spoil(t, fs, blob, "changed")
		e := openTest(t, fs, "/d")
		wantUnreadable(t, e, 1)
		run := func(d time.Duration) {
			stop := startScrub(e, time.Hour)
			time.Sleep(d)
			stop()
			must(t, e.Close())
			e = openTest(t, fs, "/d")
		}

		run(20 * time.Second)
		wantDamage(t, e, true, false)
		run(20 * time.Second)
		wantDamage(t, e, true, true)

		spoil(t, fs, blob, "changed") // back
		run(2 * recheckPause)
		wantDamage(t, e, false, false)
	})
}

func TestDamageThatNamesNoFileIsLookedForInAll(t *testing.T) {
	for _, isReal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			fs, _ := makeMember(t)
			must(t, newEngine("/d", Options{FS: fs}).replaceFile(fileDamaged, []byte("of 0.5.0\n")))
			if isReal {
				spoil(t, fs, findFile(t, fs, blobSuffix), "changed")
			}

			e := openTest(t, fs, "/d")
			wantDamage(t, e, true, false)
			defer startScrub(e, time.Hour)()
			time.Sleep(2*lastingDamage + 3*recheckPause)
			wantDamage(t, e, isReal, isReal)
		})
	}
}

func TestDamageThatEndsEachProcessBecomesLasting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, _ := makeMember(t)
		for start := range 4 {
			e := openTest(t, fs, "/d")
			stop := startScrub(e, time.Hour)
			time.Sleep(lastingDamage / 3)
			e.NoteDamage(e.Damaged(errors.New("a record is wrong")))
			wantDamage(t, e, true, start == 3)
			stop()
			must(t, e.Close())
		}
	})
}

func TestOpenThatSucceedsClearsOneThatFailed(t *testing.T) {
	fs, _ := makeMember(t)
	f := &failing{what: func(o errorfs.Op) bool { return o.Path == "/d/"+fileWatermark }}
	f.set(syscall.EIO)
	_, err := Open("/d", testOptions(errorfs.Wrap(fs, f)))
	wantError(t, err, "input/output error")
	_, err = fs.Stat("/d/" + fileDamaged)
	must(t, err)

	wantDamage(t, openTest(t, fs, "/d"), false, false)
}

func TestClockThatWasAheadDelaysTheVerdictOnce(t *testing.T) {
	var all suspects
	now := time.Now()
	for i, at := range []time.Time{now.AddDate(9, 0, 0), now, now.Add(lastingDamage)} {
		all.observe(partOpen, "cause", at)
		if all.worst().IsLasting != (i == 2) {
			t.Errorf("observation %d gives %+v", i, all)
		}
	}
}

func FuzzSuspects(f *testing.F) {
	f.Add([]byte("cause\n"))
	f.Add([]byte("cause\n" + `[{"part":"000007.sst","lasting":true}]`))
	f.Fuzz(func(t *testing.T, file []byte) {
		if cause := decodeSuspects(file).worst().Cause; cause == "" || len(cause) > maxCause {
			t.Errorf("the cause is %q", cause)
		}
	})
}

func TestMemberFileIsUpdatedBesideAnUnreadableRecord(t *testing.T) {
	fs, _ := makeMember(t)
	f := &failing{what: blobReads}
	e, err := Open("/d", rescueOptions(errorfs.Wrap(fs, f), false))
	must(t, err)
	defer e.Close()
	must(t, errors.Join(e.PutRecord("ring", makeLarge(1).Value), e.WriteWatermark(nil),
		e.flush(t.Context())))

	f.set(syscall.EIO)
	must(t, errors.Join(e.scrubSmallFiles(t.Context()), e.WriteWatermark(nil)))
	_, records, err := e.readMember()
	if f.hits.Load() == 0 || e.isMemberStale.Load() || len(records["ring"]) != largeBytes {
		t.Errorf("after %d failed reads, the file has %d records: %v", f.hits.Load(), len(records), err)
	}
}

func TestFailedOpenConfirmsACauseThatNamesNoFile(t *testing.T) {
	fs, _ := makeMember(t)
	must(t, newEngine("/d", Options{FS: fs}).replaceFile(fileDamaged, []byte("the first cause\n")))
	must(t, fs.RemoveAll("/d/db"))

	_, err := Open("/d", rescueOptions(fs, false))
	wantError(t, err, "does not exist")

	e := newEngine("/d", Options{FS: fs})
	must(t, e.loadDamage())
	all := e.suspects()
	if len(all) != 1 || all[0].Cause != "the first cause" || all[0].Since.IsZero() {
		t.Errorf("got %+v", all)
	}
}
