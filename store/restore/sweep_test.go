package restore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
	"github.com/ringfence/ringfence/store/shard"
)

func sweep(quick, least int) sweeptest.Sweep {
	return sweeptest.Sweep{Sample: slowtest.Sample, Quick: quick, Least: least}
}

// restorePoint is a bookmark, and the objects' data there.
type restorePoint struct {
	bookmark string
	data     map[string][]byte
}

// storeRich changes keys, pages, large values, alarms and messages, and stores a restore point.
func (s *sites) storeRich() restorePoint {
	noise := func(size int) string {
		b := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(s.rand.Uint32())}).Read(b) // it never fails
		return string(b)
	}
	for i := range 4 {
		key := fmt.Sprint("rich", i)
		ws := []shard.Write{put(valueKey(key, "large"), noise(100<<10)),
			put(append(shard.MetaKey("C", key, shard.MetaMessages), noise(8)...), "message")}
		for range 8 {
			ws = append(ws, put(shard.AppendPageKey(nil, "C", key, noise(5)), noise(4096)))
		}
		s.Commit("C", key, ws...)
	}
	s.change()

	p := restorePoint{s.StorePoint(), map[string][]byte{}}
	for _, state := range s.States {
		maps.Copy(p.data, state)
	}
	maps.DeleteFunc(p.data, func(key string, _ []byte) bool { return !isOfObject([]byte(key)) })
	return p
}

func isOfObject(key []byte) bool {
	_, _, _, ok := shard.ParseObject(key)
	_, _, isDue := parseFiring(key)
	return ok || isDue
}

// wantData fails unless a node would start on the directory, and find a restore point there.
func (s *sites) wantData(disk vfs.FS, want restorePoint) {
	s.t.Helper()
	e, err := store.Open(s.cfg.Data, options(disk))
	must(s.t, err)
	defer e.Close()

	got := map[string][]byte{}
	for i := range ring.ShardID(e.Identity().Shards) {
		must(s.t, e.StateReader(i.Group()).Scan(nil, nil, false, func(key, value []byte) bool {
			if isOfObject(key) {
				got[string(key)] = bytes.Clone(value)
			}
			return true
		}))
	}
	origin, err := ReadOrigin(e)
	must(s.t, err)
	if origin.Bookmark != want.bookmark || !maps.EqualFunc(got, want.data, bytes.Equal) {
		s.t.Fatalf("the directory has %d keys of %s, which differ from the %d of %s", len(got),
			origin.Bookmark, len(want.data), want.bookmark)
	}
}

// on returns the configuration for a disk that works.
func (s *sites) on(disk vfs.FS) Config {
	cfg := s.cfg
	cfg.Store = options(disk)
	return cfg
}

// failing returns the configuration for a disk and the bucket, with failure points in both.
func (s *sites) failing(disk vfs.FS, f *sweeptest.Fault) Config {
	cfg := s.on(f.Disk(disk))
	cfg.Store.Fatal = f.Exit
	cfg.Store.BeforeRead = f.CheckRead
	cfg.Bucket = f.Bucket(cfg.Bucket)
	return cfg
}

// restoreDuring restores with a failure, and again if a node would refuse the directory then.
func (s *sites) restoreDuring(f *sweeptest.Fault, cfg Config, disk *vfs.MemFS, want restorePoint) {
	s.t.Helper()
	failed := f.During(func() error {
		_, err := Run(s.t.Context(), cfg)
		return err
	})

	disk = sweeptest.Clone(disk)
	again := s.on(disk)
	again.Offline = cfg.Offline
	if failed != nil && store.CheckRestore(again.Data, again.Store) == nil {
		if _, err := disk.Stat(disk.PathJoin(again.Data, "db")); err == nil {
			_, err := store.Open(again.Data, again.Store)
			wantError(s.t, err, "has not finished")
		}
		_, err := Run(s.t.Context(), again)
		must(s.t, err)
	}
	s.wantData(disk, want)
}

// storeHistory stores base snapshots of two ages, and logs of two writers.
func (s *sites) storeHistory() restorePoint {
	s.storeRich()
	s.storeRich()
	s.ChangeWriter()
	s.change()
	s.Tear(1)
	s.storeRich()
	return s.storeRich()
}

func TestRestoreFailsOrIsExact(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, 2)
	want := s.storeHistory()
	sweep(6, 300).Run(t, func(f *sweeptest.Fault) {
		disk := vfs.NewCrashableMem()
		s.restoreDuring(f, s.failing(disk, f), disk, want)
	})
}

// The real client of S3 meets a body that breaks off, a refusal, an error with status 200, and
// the answers of a proxy.
func TestRestoreFromS3FailsOrIsExact(t *testing.T) {
	slowtest.Only(t)
	s := newSites(t, 1, 2)
	want := s.storeHistory()
	server := s3test.Serve(t, s.cfg.Bucket)
	for _, fault := range []s3test.Fault{s3test.Cut, s3test.Deny, s3test.NoRoute,
		s3test.LateError, s3test.WebPage, s3test.Blank} {
		sweep(3, 20).Run(t, func(f *sweeptest.Fault) {
			server.SetFaults(func(r s3test.Request) s3test.Fault {
				if f.Check(r.Op, r.Name) != nil {
					return fault
				}
				return s3test.None
			})

			disk := vfs.NewCrashableMem()
			cfg := s.on(disk)
			cfg.Bucket = server.Bucket()
			s.restoreDuring(f, cfg, disk, want)
		})
	}
}

// newStandby returns a standby at one restore point. The way to the next one has a gap.
func newStandby(t *testing.T) (s *sites, before, next restorePoint) {
	s = newSites(t, 1, 2)
	before = s.storeRich()
	s.follow()
	s.change()
	s.Tear(1)
	return s, before, s.storeRich()
}

// The bucket may be lost with the cluster, so the standby must never need it to take over.
func TestStandbyKeepsARestorePointAfterAFailure(t *testing.T) {
	t.Parallel()
	s, before, next := newStandby(t)
	sweep(4, 100).Run(t, func(f *sweeptest.Fault) {
		disk := sweeptest.Clone(s.disk)
		left := make(chan *vfs.MemFS, 1) // by a round that has failed
		failed := f.During(func() error {
			standby, err := OpenStandby(t.Context(), s.failing(disk, f))
			if err != nil {
				return err
			}
			if _, err = standby.Advance(t.Context()); err != nil {
				left <- sweeptest.Clone(disk)
				_, _ = standby.Advance(t.Context()) // the command continues, and its disk is checked
			}
			return errors.Join(err, standby.Close())
		})

		disks := []*vfs.MemFS{sweeptest.Clone(disk)}
		if len(left) > 0 {
			disks = append(disks, <-left)
		}
		for _, disk := range disks {
			r, err := Run(t.Context(), Config{Data: s.cfg.Data, Offline: true, Store: options(disk)})
			must(t, err)
			if failed != nil && r.Moment.Name == before.bookmark {
				s.wantData(disk, before)
			} else {
				s.wantData(disk, next)
			}
		}

		disk = sweeptest.Clone(disk)
		_, err := Run(t.Context(), s.on(disk))
		must(t, err)
		s.wantData(disk, next)
	})
}

// newKilledStandby returns the disk of a standby that was killed after it had downloaded a round.
func newKilledStandby(t *testing.T) (s *sites, left *vfs.MemFS, next restorePoint) {
	s, _, next = newStandby(t)
	killed := &killAtSpool{MemFS: s.disk}
	s.cfg.Store.FS = killed
	s.follow()
	return s, killed.left, next
}

// The bucket is gone.
func TestTakeoverFailsOrIsExact(t *testing.T) {
	t.Parallel()
	s, left, next := newKilledStandby(t)
	sweep(4, 100).Run(t, func(f *sweeptest.Fault) {
		disk := sweeptest.Clone(left)
		cfg := s.failing(disk, f)
		cfg.Offline = true
		s.restoreDuring(f, cfg, disk, next)
	})
}

func TestUnreadableRoundCostsNoRestorePoint(t *testing.T) {
	t.Parallel()
	s, disk, next := newKilledStandby(t)
	cfg := s.on(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileRead && disk.PathBase(op.Path) == "ROUND" {
			return syscall.EIO
		}
		return nil
	})))
	cfg.Offline = true
	_, err := Run(t.Context(), cfg)
	wantError(t, err, "check the disk")

	cfg.Store.FS = disk
	_, err = Run(t.Context(), cfg)
	must(t, err)
	s.wantData(disk, next)
}

// killAtSpool keeps the disk as it is when a round has been downloaded.
type killAtSpool struct {
	*vfs.MemFS
	left *vfs.MemFS
}

func (k *killAtSpool) Rename(from, to string) error {
	err := k.MemFS.Rename(from, to)
	if k.PathBase(to) == "ROUND" {
		k.left = sweeptest.Clone(k.MemFS)
	}
	return err
}
