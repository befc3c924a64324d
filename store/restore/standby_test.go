package restore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// sites are a cluster without nodes, and the disk of its standby.
type sites struct {
	*backuptest.Cluster
	t    *testing.T
	rand *rand.Rand
	cfg  Config
	disk *vfs.MemFS
}

func newSites(t *testing.T, seed uint64, shards int) *sites {
	s := &sites{t: t, rand: rand.New(rand.NewPCG(seed, 8)), disk: vfs.NewCrashableMem()}
	s.cfg = Config{Data: "/new", Bucket: bucket.NewMemory(), Store: options(s.disk),
		Settings: Settings{Shards: shards}}
	s.Cluster = backuptest.New(t, s.cfg.Bucket, 1, 4)
	return s
}

// change makes random writes of all kinds that a finishing standby has to know of.
func (s *sites) change() {
	for range 10 {
		key := fmt.Sprint("o", s.rand.IntN(12))
		var ws []shard.Write
		switch s.rand.IntN(10) {
		case 0:
			in := shard.PrefixRange(shard.ObjectPrefix("C", key))
			ws = []shard.Write{{Key: in.Start, End: in.End, Delete: true}}
		case 1:
			ws = []shard.Write{put(shard.AlarmKey(1, "C", key), ""),
				put(shard.MetaKey("C", key, shard.MetaAlarm), "alarm")}
		case 2:
			ws = []shard.Write{put(shard.DueKey(2, "C", key, partExpiry), ""),
				put(shard.MetaKey("C", key, shard.MetaExpiry), "expiry")}
		case 3:
			ws = []shard.Write{{Key: shard.MetaKey("C", key, shard.MetaState),
				Value: shard.AppendVersion(nil, 3)}}
		case 4:
			ws = []shard.Write{shard.Hold{Since: 5}.Write("", ""),
				shard.Hold{Resumed: true}.Write("C", key)}[s.rand.IntN(2):]
		case 5:
			facet := shard.NestedKey(key, "f")
			ws = []shard.Write{put(valueKey(facet, "k"), "v"),
				put(shard.AppendPageKey(nil, "C", facet, "page"), "p")}
		case 6:
			_, in := shard.NestedRanges("C", key)
			ws = []shard.Write{{Key: in.Start, End: in.End, Delete: true}}
		default:
			ws = []shard.Write{put(valueKey(key, fmt.Sprint(s.rand.IntN(3))), fmt.Sprint(s.rand.Int()))}
		}
		s.Commit("C", key, ws...)
	}
}

func (s *sites) follow() {
	s.t.Helper()
	standby, err := OpenStandby(s.t.Context(), s.cfg)
	must(s.t, err)
	_, err = standby.Advance(s.t.Context())
	must(s.t, errors.Join(err, standby.Close()))
}

// followAndCrash runs a round, and goes on with what a loss of power at one of its writes leaves.
func (s *sites) followAndCrash(at int) {
	var left *vfs.MemFS
	var mu sync.Mutex
	s.cfg.Store.FS = errorfs.Wrap(s.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			if at--; at == 0 {
				left = s.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50,
					RNG: rand.New(rand.NewPCG(uint64(len(s.States[0])), 1))})
			}
		}
		return nil
	}))
	s.follow()

	if left != nil {
		s.disk = left
	}
	s.cfg.Store.FS = s.disk
}

// readShards returns the data of a finished directory, without the time of its restore.
func readShards(t *testing.T, cfg Config) map[string][]byte {
	e, err := store.Open(cfg.Data, cfg.Store)
	must(t, err)
	defer e.Close()

	all := map[string][]byte{}
	for s := range ring.ShardID(e.Identity().Shards) {
		must(t, e.StateReader(s.Group()).Scan(nil, nil, false, func(key, value []byte) bool {
			if !bytes.Equal(key, shard.RestoredKey()) {
				all[fmt.Sprintf("%d %q", s, key)] = bytes.Clone(value)
			}
			return true
		}))
	}
	return all
}

// compare finishes a copy of the standby without the bucket, and restores the same bookmark.
func (s *sites) compare(hold bool) {
	s.t.Helper()
	offline := Config{Data: s.cfg.Data, Offline: true, Hold: hold,
		Store: options(s.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: s.rand}))}
	got, err := Run(s.t.Context(), offline)
	must(s.t, err)

	plain := s.cfg
	plain.Store, plain.Hold = options(vfs.NewMem()), hold
	plain.At, _ = backup.ParseWhen(got.Moment.Name, time.Now())
	want, err := Run(s.t.Context(), plain)
	must(s.t, err)

	a, b := readShards(s.t, offline), readShards(s.t, plain)
	if !maps.EqualFunc(a, b, bytes.Equal) {
		s.t.Fatalf("at %s the standby has\n%q\nand a restore\n%q", got.Moment.Name, a, b)
	}
	got.Restored, got.Keys, got.Bytes, got.Estimated = want.Restored, want.Keys, want.Bytes, false
	if !reflect.DeepEqual(got, want) {
		s.t.Fatalf("the standby reports\n%+v\nand a restore\n%+v", got, want)
	}
}

func TestStandbyEqualsARestoreAfterAnyCrash(t *testing.T) {
	t.Parallel()
	for seed := range uint64(slowtest.Pick(2, 20)) {
		s := newSites(t, seed, []int{7, 0}[seed%2])
		s.change()
		s.StorePoint()
		s.follow()
		for i := range 25 {
			s.change()
			if i%4 == 3 {
				s.Tear(ring.ShardID(s.rand.IntN(4)))
			}
			s.StorePoint()
			s.followAndCrash(1 + s.rand.IntN(70))
			s.compare(i%2 == 0)
		}
	}
}

func TestFinishingReadsNoData(t *testing.T) {
	s := newSites(t, 1, 0)
	value := make([]byte, 1000)
	for i := range 8000 {
		rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(value)
		key := fmt.Sprint(i)
		s.Commit("C", key, put(valueKey(key, "k"), string(value)),
			put(shard.AppendPageKey(nil, "C", key, "page"), string(value)))
	}
	s.StorePoint()
	s.follow()
	s.follow() // which moves the last of the log into tables

	standby, err := OpenStandby(t.Context(), s.cfg)
	must(t, err)

	// The counters include compactions, which the last writes start. So count in dry runs, which
	// read the same, and take the best of several.
	least := int64(math.MaxInt64)
	for range 20 {
		dry, before := &run{Config: standby.cfg}, standby.sink.e.Stats()
		dry.DryRun = true
		must(t, standby.finish(t.Context(), dry))
		after := standby.sink.e.Stats()
		least = min(least, after.CacheHits+after.CacheMisses-before.CacheHits-before.CacheMisses)
	}
	if least > 400 { // the data has 4,000
		t.Errorf("finishing has read %d blocks", least)
	}

	r := &run{Config: standby.cfg}
	must(t, standby.finish(t.Context(), r))
	must(t, standby.Close())
	if r.report.Bytes < 15e6 || r.report.Bytes > 40e6 {
		t.Errorf("16 MB are reported as %d bytes", r.report.Bytes)
	}
}

func TestStandbyRefusesAndRemedies(t *testing.T) {
	s := newSites(t, 2, 3)
	try := func(change func(*Config)) (*Report, error) {
		cfg := s.cfg
		change(&cfg)
		return Run(t.Context(), cfg)
	}
	refused := func(change func(*Config), texts ...string) {
		t.Helper()
		_, err := try(change)
		wantError(t, err, texts...)
	}
	refused(func(c *Config) { c.Offline = true }, "is not a standby")
	s.change()
	good := s.StorePoint()
	s.follow()

	_, err := store.Open(s.cfg.Data, s.cfg.Store)
	wantError(t, err, "holds a standby")
	refused(func(c *Config) { c.Shards = 5 }, "it has 3 shards")
	refused(func(c *Config) { c.NoAlarms = true }, "only when one begins")
	refused(func(c *Config) { c.Survivors = []string{"/old"} }, "it is a standby")
	refused(func(c *Config) {
		c.Replace, c.Confirm = true, func(doubt string) error { return errors.New(doubt) }
	}, "has written to its backup")

	next := backuptest.New(t, s.cfg.Bucket, 2, 4)
	next.Origin = backup.Origin{Restored: true, Cluster: s.ID.String(), Replaces: true}
	next.StorePoint()
	refused(func(*Config) {}, "has been replaced by "+next.ID.String())

	s.Commit("C", "o", put(shard.MetaKey("C", "o", 99), "of a later release"))
	s.StorePoint()
	refused(func(*Config) {}, "newer version", "add --offline")
	refused(func(c *Config) { c.Bucket = bucket.NewMemory() }, "not mounted", "add --offline")
	if r, err := try(func(c *Config) { c.Offline, c.DryRun = true, true }); err != nil ||
		r.Moment.Name != good || !store.IsStandby(s.cfg.Data, s.cfg.Store) {
		t.Fatalf("a dry run: %+v, %v", r, err)
	}

	r, err := try(func(c *Config) { c.Cluster, c.Replace = "02", true })
	if err != nil || r.Cluster != next.ID.String() || !r.Replaces || len(r.Notes) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	if data := readShards(t, s.cfg); len(data) > 0 {
		t.Errorf("the first cluster has left %q", data)
	}
}

func TestReplaceWarnsIfTheSourcesFilesLackStandsDown(t *testing.T) {
	r := &run{Config: Config{Replace: true}}
	err := r.declare(ring.ClusterID{1}, &backup.Activity{}, false)
	if err != nil || !strings.Contains(fmt.Sprint(r.report.Notes), "stop them yourself") {
		t.Fatalf("%+v, %v", r.report, err)
	}
}

func TestReplaceAsksOnlyIfTheSourceMayRun(t *testing.T) {
	s := newSites(t, 3, 0)
	s.Ahead = -2 * aliveTime
	s.StorePoint()
	s.cfg.Replace, s.cfg.Confirm = true, errors.New
	r, err := Run(t.Context(), s.cfg)
	if err != nil || len(r.Notes) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}

	e, err := store.Open(s.cfg.Data, s.cfg.Store)
	must(t, err)
	defer e.Close()
	if o, err := ReadOrigin(e); err != nil || !o.Replaces || o.Cluster != s.ID.String() {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestStandbyFindsDamageBeforeTheDay(t *testing.T) {
	s := newSites(t, 4, 0)
	s.change()
	s.StorePoint()
	s.follow()

	standby, err := OpenStandby(t.Context(), s.cfg)
	must(t, err)
	standby.sink.e.NoteDamage(standby.sink.e.Damaged(errors.New("a scrub has found it")))
	_, err = standby.Advance(t.Context())
	wantError(t, err, "a scrub has found it", "empty directory")
	must(t, standby.Close())

	s.cfg.Offline = true
	_, err = Run(t.Context(), s.cfg)
	wantError(t, err, "a scrub has found it")
}

func TestReplaceAsksWithinALongInterval(t *testing.T) {
	s := newSites(t, 3, 0)
	s.Ahead, s.Every = -4*time.Minute, 5*time.Minute
	s.ChangeWriter()
	s.StorePoint()
	s.cfg.Replace, s.cfg.Confirm = true, errors.New
	_, err := Run(t.Context(), s.cfg)
	wantError(t, err, "has written to its backup 4m")
}

// A successor whose disk was damaged never gets a restore point.
func TestSuccessorWithoutARestorePointHidesNoBackup(t *testing.T) {
	s := newSites(t, 3, 0)
	s.StorePoint()
	next := backuptest.New(t, s.cfg.Bucket, 2, 4)
	next.Origin = backup.Origin{Restored: true, Cluster: s.ID.String(), Replaces: true}
	next.StoreLog()
	s.cfg.DryRun = true
	_, err := Run(t.Context(), s.cfg)
	wantError(t, err, "--cluster", s.ID.String())

	next.StorePoint()
	if r, err := Run(t.Context(), s.cfg); err != nil || r.Cluster != next.ID.String() {
		t.Errorf("%+v, %v", r, err)
	}
}
