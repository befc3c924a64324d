package store

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// rescueOptions are those of a node whose cluster gives a fixed answer.
func rescueOptions(fs vfs.FS, approves bool) Options {
	o := testOptions(fs)
	o.Rescue = Rescue{Records: []string{"ring"}, Approve: func(Salvage) bool { return approves }}
	return o
}

// makeMember returns the directory of a stopped member, with tables and a blob file.
func makeMember(t *testing.T) (*vfs.MemFS, Identity) {
	t.Helper()
	fs := vfs.NewCrashableMem()
	e, err := Open("/d", rescueOptions(fs, false))
	must(t, err)
	must(t, e.SetCluster(ring.ClusterID{1}, 4, 3, "lan"))
	must(t, e.PutRecords(map[string][]byte{"ring": []byte("r"), "other": []byte("o")}))
	must(t, e.WriteWatermark(nil))
	storeLarge(t, e, 4)
	must(t, e.WriteWatermark(nil))
	must(t, e.replaceWALs(t.Context()))
	id := e.Identity()
	must(t, e.Close())
	return fs, id
}

// findFile returns the newest file of the database whose name begins or ends with part.
func findFile(t *testing.T, fs vfs.FS, part string) (path string) {
	t.Helper()
	names, err := fs.List("/d/db")
	must(t, err)
	for _, name := range names {
		if strings.HasPrefix(name, part) || strings.HasSuffix(name, part) {
			path = max(path, "/d/db/"+name)
		}
	}
	if path == "" {
		t.Fatalf("no file has %q in its name: %q", part, names)
	}
	return path
}

// spoilers change a file's bytes. nil removes it.
var spoilers = map[string]func([]byte) []byte{
	"changed": func(b []byte) []byte { b[len(b)/3] ^= 0x55; return b },
	"cut":     func(b []byte) []byte { return b[:len(b)-9] },
	"removed": func([]byte) []byte { return nil },
}

func spoil(t *testing.T, fs vfs.FS, path, how string) {
	t.Helper()
	f, err := fs.Open(path)
	must(t, err)
	b, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close(), fs.Remove(path)))
	if b = spoilers[how](b); b == nil {
		return
	}

	f, err = fs.Create(path, vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(b)
	must(t, errors.Join(err, f.Sync(), f.Close(), newEngine("/d", Options{FS: fs}).syncDir("/d/db")))
}

func listData(t *testing.T, fs vfs.FS, dir string) []string {
	t.Helper()
	names, err := fs.List(dir + "/db")
	must(t, err)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !isTable(name) && !isBlob(name) })
}

// wantRebuilt checks that e is the same member with an empty database, and returns its folder.
func wantRebuilt(t *testing.T, e *Engine, id Identity) string {
	t.Helper()
	kept, _, err := e.Record("ring")
	must(t, err)
	replicas, err := e.Replicas()
	must(t, err)
	if e.Identity() != id || string(kept) != "r" || len(replicas) > 0 || e.KnownDamage() != "" {
		t.Fatalf("got %v, the record %q, %v, and the damage %q", e.Identity(), kept, replicas,
			e.KnownDamage())
	}
	if err := e.CreateReplica(1, 1, nil); err == nil {
		t.Fatal("the directory takes a replica that it has had")
	}

	all := e.Rebuilds()
	return "/d/" + all[len(all)-1].Folder
}

func TestDatabaseThatDoesNotOpenIsRebuiltOnlyWithApproval(t *testing.T) {
	for _, c := range [][2]string{{"MANIFEST", "changed"}, {"MANIFEST", "cut"},
		{"MANIFEST", "removed"}, {".sst", "cut"}, {".sst", "removed"}, {".blob", "cut"},
		{".blob", "removed"}, {fileFormat, "changed"}, {fileWatermark, "changed"},
		{fileWatermark, "removed"}} {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			fs, id := makeMember(t)
			path := "/d/" + c[0]
			if c[0] != fileFormat && c[0] != fileWatermark {
				path = findFile(t, fs, c[0])
			}
			spoil(t, fs, path, c[1])
			had := listData(t, fs, "/d")

			_, err := Open("/d", rescueOptions(fs, false))
			wantError(t, err, "data directory /d", "keep it")
			if strings.HasPrefix(path, "/d/db") && !slices.Equal(listData(t, fs, "/d"), had) {
				t.Errorf("a start without approval has left %q of %q", listData(t, fs, "/d"), had)
			}

			e, err := Open("/d", rescueOptions(fs, true))
			must(t, err)
			defer e.Close()
			if kept := listData(t, fs, wantRebuilt(t, e, id)); len(kept) == 0 {
				t.Error("the damaged files are gone")
			}
		})
	}
}

func TestReadErrorIsDamageThatTheNextStartKnows(t *testing.T) {
	for _, suffix := range []string{tableSuffix, blobSuffix} {
		for _, kind := range []errorfs.OpKind{errorfs.OpOpen, errorfs.OpFileReadAt} {
			fs, _ := makeMember(t)
			f := &failing{what: func(o errorfs.Op) bool {
				return o.Kind == kind && strings.HasSuffix(o.Path, suffix)
			}}
			f.set(syscall.EIO)
			e, err := Open("/d", testOptions(errorfs.Wrap(fs, f)))
			if err == nil {
				_, _, err = e.StateReader(1).Get(makeLarge(1).Key)
				must(t, e.Close())
			}
			wantError(t, err, "data directory /d", "input/output error")

			next := openTest(t, fs.CrashClone(vfs.CrashCloneCfg{}), "/d")
			if !strings.Contains(next.KnownDamage(), "input/output error") {
				t.Errorf("%s, %v: the next start knows of %q", suffix, kind, next.KnownDamage())
			}
		}
	}
}

func TestKnownDamageFailsOnlyTheReadsThatMeetIt(t *testing.T) {
	fs, _ := makeMember(t)
	spoil(t, fs, findFile(t, fs, blobSuffix), "changed") // within the second value
	e := openTest(t, fs, "/d")
	e.NoteDamage(e.CheckFiles(t.Context()))
	must(t, e.Close())

	e = openTest(t, fs, "/d")
	_, _, err := e.StateReader(1).Get(makeLarge(1).Key)
	wantError(t, err, "wrong checksum")
	if v, _, err := e.StateReader(1).Get(makeLarge(3).Key); !slices.Equal(v, makeLarge(3).Value) {
		t.Errorf("a sound value has %d bytes: %v", len(v), err)
	}
}

func TestLackOfDescriptorsIsNoDamage(t *testing.T) {
	fs, _ := makeMember(t)
	f := &failing{what: func(o errorfs.Op) bool { return o.Kind == errorfs.OpOpen && isBlob(o.Path) }}
	e := openTest(t, errorfs.Wrap(fs, f), "/d")

	f.set(syscall.EMFILE)
	_, _, err := e.StateReader(1).Get(makeLarge(1).Key)
	errCheck := e.CheckFiles(t.Context())
	f.on.Store(nil)
	if !errors.Is(err, syscall.EMFILE) || Damage(errCheck) != nil || e.KnownDamage() != "" {
		t.Fatalf("got %v and %v, and the damage %q", err, errCheck, e.KnownDamage())
	}
	expectLarge(t, e.StateReader(1), 0, 4)
}

// The power fails at each change of a rebuild. The next start has the old database or a rebuilt
// one, and no file is lost. It needs no second approval once a file has moved.
func TestCrashWhileRebuilding(t *testing.T) {
	slowtest.Only(t)
	base, id := makeMember(t)
	spoil(t, base, findFile(t, base, blobSuffix), "changed")
	e, err := Open("/d", rescueOptions(base, false))
	must(t, err)
	e.NoteDamage(e.CheckFiles(t.Context()))
	must(t, e.Close())
	blob := base.PathBase(findFile(t, base, blobSuffix))

	for k := int64(1); ; k++ {
		fs := base.CrashClone(vfs.CrashCloneCfg{})
		var count atomic.Int64
		var crashed atomic.Pointer[vfs.MemFS]
		e, err := Open("/d", rescueOptions(errorfs.Wrap(fs, errorfs.InjectorFunc(
			func(o errorfs.Op) error {
				if o.Kind.ReadOrWrite() == errorfs.OpIsWrite && count.Add(1) == k {
					crashed.Store(fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: int(k%2) * 100,
						RNG: rand.New(rand.NewPCG(uint64(k), 0))}))
				}
				return nil
			})), true))
		must(t, err)
		must(t, e.Close())
		if crashed.Load() == nil {
			return
		}

		t.Run(fmt.Sprint(k), func(t *testing.T) {
			e, err := Open("/d", rescueOptions(crashed.Load(), false))
			must(t, err)
			defer e.Close()
			dir := "/d"
			if e.KnownDamage() == "" {
				dir = wantRebuilt(t, e, id)
			}
			if !slices.Contains(listData(t, crashed.Load(), dir), blob) {
				t.Errorf("%s lacks %s", dir, blob)
			}
		})
	}
}

func TestFailedOpenTellsAReadErrorFromWrongBytes(t *testing.T) {
	open := func(fs vfs.FS) (last Salvage) {
		o := rescueOptions(fs, false)
		o.Rescue.Choose = func(s Salvage) Cure {
			last = s
			return CureNone
		}
		_, err := Open("/d", o)
		wantError(t, err, "data directory /d")
		return last
	}

	for _, part := range []string{tableSuffix, "/MANIFEST", ".log", fileWatermark} {
		fs, _ := makeMember(t)
		f := &failing{what: func(o errorfs.Op) bool {
			isRead := o.Kind == errorfs.OpFileRead || o.Kind == errorfs.OpFileReadAt
			return isRead && strings.Contains(o.Path, part)
		}}
		f.set(syscall.EIO)
		if s := open(errorfs.Wrap(fs, f)); !s.IsReadError {
			t.Errorf("%s: %q is no read error", part, s.Cause)
		}
	}

	fs, _ := makeMember(t)
	spoil(t, fs, findFile(t, fs, "MANIFEST"), "changed")
	if s := open(fs); !s.FailsToOpen || s.IsReadError {
		t.Errorf("wrong bytes give %+v", s)
	}
}

// rebuildOnFailingDisk rebuilds a member whose disk fails the operations that fails selects, once
// the damaged database is set aside. It needs virtual time.
func rebuildOnFailingDisk(t *testing.T, base *vfs.MemFS,
	fails func(errorfs.Op) bool) (*vfs.MemFS, *Engine, error) {
	fs := base.CrashClone(vfs.CrashCloneCfg{})
	var isAside atomic.Bool
	e, err := Open("/d", rescueOptions(errorfs.Wrap(fs, errorfs.InjectorFunc(
		func(o errorfs.Op) error {
			if isAside.Load() && fails(o) {
				return syscall.EIO
			}
			if o.Kind == errorfs.OpRename && o.Path == "/d/db" {
				isAside.Store(true)
			}
			return nil
		})), true))
	return fs, e, err
}

func readsTable(o errorfs.Op) bool {
	return isTable(o.Path) && (o.Kind == errorfs.OpOpen || o.Kind == errorfs.OpFileReadAt)
}

func TestRebuildOutlastsAPassingErrorOfTheDisk(t *testing.T) {
	base, id := makeMember(t)
	spoil(t, base, findFile(t, base, "MANIFEST"), "changed")

	for name, matches := range map[string]func(errorfs.Op) bool{
		"reading a table": readsTable,
		"creating a log": func(o errorfs.Op) bool {
			return o.Kind == errorfs.OpCreate && isWAL(o.Path)
		},
		"finishing": func(o errorfs.Op) bool {
			return o.Kind == errorfs.OpCreate && strings.Contains(o.Path, fileRebuilds)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				fs, e, err := rebuildOnFailingDisk(t, base, func(o errorfs.Op) bool {
					return matches(o) && time.Since(began) < 5*time.Second
				})
				must(t, err)
				if kept := listData(t, fs, wantRebuilt(t, e, id)); len(kept) == 0 {
					t.Error("the damaged files are gone")
				}
				if !e.IsRebuilt() || len(e.Rebuilds()) != 1 || time.Since(began) < 5*time.Second {
					t.Errorf("after %v, the rebuilds are %v", time.Since(began), e.Rebuilds())
				}
				must(t, e.Close())
				wantRebuilt(t, openTest(t, fs, "/d"), id)
			})
		})
	}
}

func TestRebuildOnAFailingDiskAdvisesAnotherStart(t *testing.T) {
	base, id := makeMember(t)
	spoil(t, base, findFile(t, base, "MANIFEST"), "changed")

	synctest.Test(t, func(t *testing.T) {
		fs, _, err := rebuildOnFailingDisk(t, base, readsTable)
		wantError(t, err, "/d", "check the disk", "start the node again", "input/output error")
		if strings.Contains(err.Error(), keepRemedy) {
			t.Errorf("the advice is that for damage: %v", err)
		}

		e, err := Open("/d", rescueOptions(fs, false))
		must(t, err)
		wantRebuilt(t, e, id)
		must(t, e.Close())
		wantRebuilt(t, openTest(t, fs, "/d"), id)
	})
}
