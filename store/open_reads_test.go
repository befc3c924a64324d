package store

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

// failEachRead calls try with copies of a disk. On each copy another read fails once, until try
// makes too few reads to meet the failure. sound is the same copy without the failure.
func failEachRead(t *testing.T, base *vfs.MemFS, errnos []syscall.Errno,
	try func(t *testing.T, faulty, sound vfs.FS)) {
	for _, errno := range errnos {
		var reads atomic.Int64
		for k := int64(1); k == 1 || reads.Load() >= k-1; k++ {
			reads.Store(0)
			var failed atomic.Pointer[errorfs.Op]
			f := &failing{what: func(o errorfs.Op) bool {
				// A directory is opened for an fsync, whose failure ends the process.
				isRead := o.Kind.ReadOrWrite() == errorfs.OpIsRead && o.Kind != errorfs.OpOpenDir
				return isRead && reads.Add(1) == k && failed.CompareAndSwap(nil, &o)
			}}
			f.set(errno)

			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() {
					if t.Failed() {
						t.Logf("read %d has failed with %q: %+v", k, errno, failed.Load())
					}
				})
				fs := base.CrashClone(vfs.CrashCloneCfg{})
				try(t, errorfs.Wrap(fs, f), fs)
			})
		}
		t.Logf("%v: %d reads have failed in turn", errno, reads.Load())
	}
}

// readErrors are an error of the disk, and one that says nothing about it.
var readErrors = []syscall.Errno{syscall.EIO, syscall.ENOMEM}

// startAndStop is a start that may fail.
func startAndStop(t *testing.T, fs vfs.FS) {
	if e, err := Open("/d", rescueOptions(fs, false)); err == nil {
		must(t, e.Close())
	}
}

// makeCrashed returns the disk of a member whose log and last value are only in the WAL.
func makeCrashed(t *testing.T) *vfs.MemFS {
	fs, _ := makeMember(t)
	e := openTest(t, fs, "/d")
	commitLogged(t, e, 1, makeLarge(4))
	return fs.CrashClone(vfs.CrashCloneCfg{})
}

func TestFailedReadAtAStartLosesNoWrite(t *testing.T) {
	slowtest.Only(t)
	failEachRead(t, makeCrashed(t), readErrors, func(t *testing.T, faulty, sound vfs.FS) {
		startAndStop(t, faulty)

		e := openTest(t, sound, "/d")
		e.RecheckDamage(t.Context())
		wantDamage(t, e, false, false)
		expectLarge(t, e.StateReader(1), 0, 5)
		if log := e.LoadedLog(1); log == nil || log.Len() != 1 || e.MayHaveLost(1) {
			t.Errorf("the replica has lost its log")
		}
	})
}

func TestFailedReadAtAStartForgetsNoDamage(t *testing.T) {
	base, _ := makeMember(t)
	e := openTest(t, base, "/d")
	e.remember(fmt.Errorf("%w: another node says so", ErrLostWrites))
	must(t, e.Close())

	for _, errno := range readErrors {
		fs := base.CrashClone(vfs.CrashCloneCfg{})
		f := &failing{what: func(o errorfs.Op) bool {
			return o.Kind == errorfs.OpOpen && o.Path == "/d/"+fileDamaged
		}}
		f.set(errno)
		if _, err := Open("/d", testOptions(errorfs.Wrap(fs, f))); !errors.Is(err, errno) {
			t.Fatalf("a start that cannot read the known damage returns %v", err)
		}
		wantDamage(t, openTest(t, fs, "/d"), true, true)
	}
}

func TestFailedReadAtAStartForgetsNoRebuild(t *testing.T) {
	base, id := makeMember(t)
	e, err := Open("/d", rescueOptions(base, false))
	must(t, err)
	must(t, errors.Join(e.PlanNewNode(), e.Close()))

	for _, errno := range readErrors {
		fs := base.CrashClone(vfs.CrashCloneCfg{})
		f := &failing{what: func(o errorfs.Op) bool {
			return o.Kind == errorfs.OpOpen && o.Path == "/d/"+fileRebuilds
		}}
		f.set(errno)
		if _, err := Open("/d", testOptions(errorfs.Wrap(fs, f))); !errors.Is(err, errno) {
			t.Fatalf("a start that cannot read the planned rebuild returns %v", err)
		}
		if former := openTest(t, fs, "/d").FormerNode(); former != id.Node {
			t.Errorf("the next start replaces %v, want %v", former, id.Node)
		}
	}
}

func TestFailedReadAtAStartDeletesNoFileThatTheManifestHasLost(t *testing.T) {
	base := vfs.NewCrashableMem()
	e := openTest(t, base, "/d")
	manifest := findFile(t, base, "MANIFEST")
	size := func() int64 {
		info, err := base.Stat(manifest)
		must(t, err)
		return info.Size()
	}
	before := size()
	must(t, errors.Join(e.WriteWatermark(nil), e.replaceWALs(t.Context()), e.Close()))
	for size() > before+10 { // leave a piece of the first later record
		spoil(t, base, manifest, "cut")
	}
	had := listData(t, base, "/d")

	failEachRead(t, base, readErrors, func(t *testing.T, faulty, sound vfs.FS) {
		startAndStop(t, faulty)
		if left := listData(t, sound, "/d"); !slices.Equal(left, had) {
			t.Errorf("the start has left %q of %q", left, had)
		}
	})
}

func TestSalvageGivesUpNoLogForALackOfMemory(t *testing.T) {
	fs, _ := makeMember(t)
	e := openTest(t, fs, "/d")
	commitLogged(t, e, 1, shard.Write{Key: []byte("k"), Value: []byte("v")})
	must(t, errors.Join(e.replaceWALs(t.Context()), e.Close()))

	failEachRead(t, fs, []syscall.Errno{syscall.ENOMEM}, func(t *testing.T, faulty, _ vfs.FS) {
		e, err := OpenDamaged("/d", testOptions(faulty))
		if err != nil {
			return
		}
		defer e.Close()

		if !e.HasLogs() {
			t.Error("the intact logs count as damaged")
		}
	})
}

func TestFailedReadHidesNoStandby(t *testing.T) {
	base := vfs.NewCrashableMem()
	e, err := BeginRestore("/d", testOptions(base))
	must(t, err)
	must(t, errors.Join(e.PutRecord("name", []byte("value")), e.KeepRestore(), e.Close()))

	failEachRead(t, base, readErrors, func(t *testing.T, faulty, sound vfs.FS) {
		if state, err := InspectTarget("/d", testOptions(faulty)); err == nil &&
			state != TargetStandby {
			t.Errorf("the standby has the state %d", state)
		}
		if e, err := BeginRestore("/d", testOptions(faulty)); err == nil {
			t.Errorf("a restore has replaced the standby")
			must(t, e.Close())
		}

		e, err := OpenStandby("/d", testOptions(sound))
		must(t, err)
		defer e.Close()
		if value, _, err := e.Record("name"); string(value) != "value" {
			t.Errorf("the record is %q, %v", value, err)
		}
	})
}
