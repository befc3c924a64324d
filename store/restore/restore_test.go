package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/shard"
)

var old = backup.Settings{Cluster: ring.ClusterID{7}, Shards: 2, Replicas: 3, Timing: "slow"}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("want %q in the error: %v", text, err)
		}
	}
}

func options(fs vfs.FS) store.Options {
	return store.Options{FS: fs, Logger: slog.New(slog.DiscardHandler), MemTableBytes: 1 << 20,
		Fatal: func(msg string) { panic(msg) }}
}

func put(key []byte, value string) shard.Write {
	return shard.Write{Key: key,
		Value: []byte(value)}
}

func valueKey(object, key string) []byte { return append(shard.ObjectPrefix("C", object), key...) }

// in returns the name of an object of an old shard.
func in(s ring.ShardID) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("o", i); ring.ShardOf("C", key, old.Shards) == s {
			return key
		}
	}
}

// logged is a cluster whose shards were empty at index 1, and have one entry at index 2.
type logged struct {
	backup.Packer
	writes map[ring.ShardID][]shard.Write
}

var logEnd = shard.Position{Index: 2, Fence: shard.Fence{Token: 2, Seq: 1}}

func (l *logged) ReadLog(_ context.Context, s ring.ShardID, _ shard.Position,
	_ uint64) (backup.Packed, shard.Position, error) {
	p, err := l.Pack(l.writes[s])
	return p, logEnd, err
}

func (*logged) ReadPage(context.Context, ring.ShardID, []byte, uint64) (backup.Page, error) {
	return backup.Page{Index: 1}, nil
}

func backupOf(t *testing.T, writes map[ring.ShardID][]shard.Write) bucket.Bucket {
	t.Helper()
	b := bucket.NewMemory()
	w, err := backup.NewWriter(t.Context(), backup.WriterConfig{Bucket: b, Settings: old, Token: 5,
		Boot: 1, Source: &logged{writes: writes}, Failed: func(err error) { t.Error(err) }})
	must(t, err)
	for _, at := range []shard.Position{{Index: 1}, logEnd} {
		_, err := w.Append(t.Context(), backup.Round{IsMoment: true, Time: time.Now(),
			Positions: map[ring.ShardID]shard.Position{0: at, 1: at}})
		must(t, err)
		for _, s := range w.Due() {
			must(t, w.StoreBase(t.Context(), s))
		}
	}
	return b
}

// survivor makes the directory of a node that has one of three replicas of some shards. Each has
// one value, which is the directory's name.
func survivor(t *testing.T, fs vfs.FS, dir string, cluster ring.ClusterID, id ring.ReplicaID,
	shards ...ring.ShardID) {
	t.Helper()
	e, err := store.Open(dir, options(fs))
	must(t, err)
	must(t, e.SetCluster(cluster, old.Shards, old.Replicas, old.Timing))
	b := e.NewBatch()
	for _, s := range shards {
		_, err := replica.CreateLog(e, s.Group(), id, []ring.ReplicaID{1, 2, 3})
		must(t, err)
		b.ApplyWrites(s.Group(), []shard.Write{put(valueKey(in(s), "k"), filepath.Base(dir))})
	}
	must(t, errors.Join(b.Commit(true), b.Close(), e.Close()))
}

// contents returns the keys of a restored directory, by shard.
func contents(t *testing.T, fs vfs.FS, dir string) (all []map[string]string) {
	t.Helper()
	e, err := store.OpenReadOnly(dir, options(fs))
	must(t, err)
	defer e.Close()
	for s := range ring.ShardID(e.Identity().Shards) {
		m := map[string]string{}
		must(t, e.StateReader(s.Group()).Scan(nil, nil, false, func(k, v []byte) bool {
			m[string(k)] = string(v)
			return true
		}))
		all = append(all, m)
	}
	return all
}

func TestEveryKindOfKey(t *testing.T) {
	a, b := in(0), in(1)
	meta := func(object string, record byte) []byte { return shard.MetaKey("C", object, record) }
	version := func(v int) string { return string(shard.AppendVersion(nil, v)) }
	rewind := func(undo string) string {
		return string(shard.AppendRewind(nil,
			shard.Rewind{Undo: undo}))
	}
	removal := func(prefix []byte) shard.Write {
		return shard.Write{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}
	}
	gone := []shard.Write{put(valueKey(a, "old"), "1"), removal(shard.ObjectPrefix("C", a)),
		put(shard.AppendPageKey(nil, "C", a, "old"), "1"), removal(shard.PagePrefix("C", a)),
		put(meta(a, shard.MetaSockets), "1"), put(shard.CrashKey("C", a), "1"),
		put(shard.FetchedKey("C", a), "1"), put(shard.ReceiptKey(3), "1"),
		put(shard.StateKey("C"), version(9)), put(shard.RestoredKey(), "\x01"),
		put(shard.RewindKey("C", a), rewind(""))}
	kept := map[string][]shard.Write{
		a: {put(valueKey(a, "k"), "v"), put(valueKey(a, ""), ""), put(meta(a, shard.MetaSize), "1"),
			put(shard.AppendPageKey(nil, "C", a, "p"), "page"), put(meta(a, shard.MetaRestored),
				"\x02"),
			put(append(meta(a, shard.MetaReply), "id"...), "r"), put(shard.ImportKey("C", a), "i"),
			put(meta(a, shard.MetaState), version(2))},
		b: {put(meta(b, shard.MetaState), version(3)), put(shard.RewindKey("C", b), rewind("5-1"))},
	}
	alarm := []shard.Write{put(meta(a, shard.MetaAlarm), "a"), put(shard.AlarmKey(5, "C", a), "")}
	from := backupOf(t, map[ring.ShardID][]shard.Write{0: slices.Concat(gone, kept[a], alarm),
		1: kept[b]})
	for shards, noAlarms := range map[int]bool{1: false, 2: true, 7: false} {
		fs := vfs.NewMem()
		r, err := Run(t.Context(), Config{Data: "new", Bucket: from, Store: options(fs),
			Settings: Settings{Shards: shards}, NoAlarms: noAlarms})
		must(t, err)
		want := make([]map[string]string, shards)
		for s := range want {
			want[s] = map[string]string{
				string(shard.RestoredKey()): string(shard.AppendRestored(nil, r.Restored))}
		}
		for i, object := range []string{a, b} {
			m, ws := want[ring.ShardOf("C", object, shards)], kept[object]
			if object == a && !noAlarms {
				ws = slices.Concat(ws, alarm)
			}
			for _, w := range ws {
				m[string(w.Key)] = string(w.Value)
			}
			m[string(shard.StateKey("C"))] = version(2 + i)
		}
		if got := contents(t, fs, "new"); !slices.EqualFunc(got, want, maps.Equal) {
			t.Errorf("%d shards:\n%q, want\n%q", shards, got, want)
		}
		if r.Moment == nil || r.Imports != 1 || r.Rewinds != 1 || (r.Alarms == 0) != noAlarms ||
			r.Settings != (Settings{shards, 3, "slow"}) {
			t.Fatalf("%d shards: %+v", shards, r)
		}
		e, err := store.Open("new", options(fs))
		if err != nil {
			t.Fatal(err)
		}
		o, err := ReadOrigin(e)
		_ = e.Close()
		if err != nil || o.Cluster != r.Cluster || o.Bookmark != r.Moment.Name {
			t.Errorf("the origin is %+v, %v", o, err)
		}
	}
}

func TestRefusedWrites(t *testing.T) {
	prefix := shard.ObjectPrefix("C", "a")
	for i, c := range []struct {
		w    shard.Write
		want string
	}{
		{put([]byte{99, 'x'}, ""), "unknown kind"},
		{put(shard.SystemKey("ring"), ""), "unknown kind"},
		{put(shard.MetaKey("C", "a", 99), ""), "unknown kind"},
		{put([]byte{1, 'C'}, ""), "unknown kind"},
		{put(shard.RewindKey("C", "a"), "\xff"), "cannot read"},
		{shard.Write{Key: prefix, End: shard.ObjectPrefix("C", "b"), Delete: true},
			"beyond one object"},
		{shard.Write{Key: []byte{5}, End: []byte{6}, Delete: true}, "beyond one object"},
	} {
		fs := vfs.NewMem()
		_, err := Run(t.Context(), Config{Data: "new", Store: options(fs), DryRun: i > 0,
			Bucket: backupOf(t, map[ring.ShardID][]shard.Write{1: {c.w}})})
		wantError(t, err, "shard 1", c.want)
		if i == 0 {
			_, err := store.Open("new", options(fs))
			wantError(t, err, "has not finished")
		} else if _, err := fs.Stat("new"); err == nil {
			t.Error("a dry run has made the directory")
		}
	}
}

// FuzzRoute: a range that passes removes nothing of another object.
func FuzzRoute(f *testing.F) {
	prefix := shard.ObjectPrefix("C", "a")
	f.Add(prefix, shard.PrefixEnd(prefix), valueKey("ab", "k"), true)
	f.Add(shard.RewindKey("C", "a"), []byte{1}, prefix, false)
	f.Fuzz(func(t *testing.T, key, rest, other []byte, remove bool) {
		w := shard.Write{Key: key, Value: rest}
		if remove {
			w = shard.Write{Key: key, End: rest, Delete: true}
		}
		w, class, object, err := Route(w, false)
		if err != nil || class == "" || !w.IsRange() || !w.Removes(other) {
			return
		}
		if c, k, _, _ := shard.ParseObject(other); string(c) != class || string(k) != object {
			t.Errorf("%q to %q of %s/%s removes %q", key, rest, class, object, other)
		}
	})
}

func TestSurvivors(t *testing.T) {
	fs := vfs.NewMem()
	survivor(t, fs, "a", old.Cluster, 1, 0)
	survivor(t, fs, "b", old.Cluster, 2, 0, 1)
	survivor(t, fs, "broken", old.Cluster, 3, 0, 1)
	must(t, fs.RemoveAll("broken/db"))
	survivor(t, fs, "foreign", ring.ClusterID{8}, 3, 0, 1)
	_, err := vfs.Clone(fs, fs, "a", "twin")
	must(t, err)
	survivor(t, fs, "torn", old.Cluster, 3, 0, 1)
	e, err := store.Open("torn", options(fs))
	must(t, err)
	b := e.NewBatch()
	b.SetRecord(ring.ShardID(1).Group(), store.RecordApplied, []byte("nonsense"))
	must(t, errors.Join(b.Commit(true), b.Close(), e.Close()))
	survivor(t, fs, "busy", old.Cluster, 3, 0, 1)
	busy, err := store.Open("busy", options(fs))
	must(t, err)
	defer busy.Close()
	ahead := backupOf(t, map[ring.ShardID][]shard.Write{0: {put(valueKey(in(0), "k"), FromBackup)},
		1: {put(valueKey(in(1), "k"), FromBackup)}})

	for i, c := range []struct {
		dirs  string
		cfg   Config
		want  string // the state and the source of each shard, or a part of the error
		notes int
	}{
		{dirs: "a b", want: "complete a; may lack writes b"},
		{dirs: "broken b", want: "may lack writes b; may lack writes b", notes: 1},
		{dirs: "torn b", want: "complete torn; may lack writes b", notes: 1},
		{dirs: "a", cfg: Config{AllowMissing: true}, want: "may lack writes a; missing "},
		{dirs: "a", cfg: Config{Bucket: ahead},
			want: "may lack writes the backup; may lack writes the backup"},
		{dirs: "a b", cfg: Config{Bucket: ahead}, notes: 1,
			want: "may lack writes the backup; may lack writes the backup"},
		{dirs: "a", want: "1 of 2 shards are missing (1)"},
		{dirs: "broken", want: "no survivor can be read"},
		{dirs: "b foreign", want: "two clusters"},
		{dirs: "a b twin", want: "the same node twice"},
		{dirs: "b busy", want: "in use"},
		{dirs: "b typo", want: "typo"},
		{dirs: "b", cfg: Config{Cluster: "ff"}, want: "the survivors belong to"},
		{dirs: "foreign", cfg: Config{Bucket: ahead}, want: "has no backup"},
	} {
		cfg := c.cfg
		cfg.Data, cfg.Survivors, cfg.Store = fmt.Sprint("new", i), strings.Fields(c.dirs),
			options(fs)
		r, err := Run(t.Context(), cfg)
		if err != nil {
			wantError(t, err, c.want)
			if _, err := fs.Stat(cfg.Data); err == nil {
				t.Errorf("%s: refused, but the directory was made", c.dirs)
			}
			continue
		}
		var got []string
		for s, m := range contents(t, fs, cfg.Data) {
			source := m[string(valueKey(in(ring.ShardID(s)), "k"))]
			got = append(got, fmt.Sprint(r.Shards[s].State, " ",
				source))
			if source != r.Shards[s].Source {
				t.Errorf("%s: shard %d is from %q, and reported as %+v", c.dirs, s, source,
					r.Shards[s])
			}
		}
		if strings.Join(got, "; ") != c.want || len(r.Notes) != c.notes ||
			(r.Newest != nil) != (cfg.Bucket != nil) {
			t.Errorf("%s: %q, want %q; %+v", c.dirs, got, c.want, r)
		}
	}
}

// Damage in a table shows only when the data is read. The next best copy is taken.
func TestDamagedTable(t *testing.T)    { restoreWithDamage(t, "*.sst", 16<<10) }
func TestDamagedBlobFile(t *testing.T) { restoreWithDamage(t, "*.blob", 64<<10) }

// restoreWithDamage damages a value of some size in the files that match a pattern.
func restoreWithDamage(t *testing.T, pattern string, size int) {
	dir := t.TempDir()
	a, b := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	survivor(t, nil, a, old.Cluster, 1, 0, 1)
	survivor(t, nil, b, old.Cluster, 2, 0, 1)
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
	for _, fill := range []bool{true, false} {     // the second Open moves the WAL into a table
		e, err := store.Open(a, options(nil))
		must(t, err)
		batch := e.NewBatch()
		for i := 0; fill && i < 3; i++ {
			batch.ApplyWrites(ring.ShardID(1).Group(), []shard.Write{
				put(valueKey(in(1), fmt.Sprint("z", i)), fmt.Sprint("mark", i)+string(noise))})
		}
		must(t, errors.Join(batch.Commit(true), batch.Close(), e.Close()))
	}
	tables, _ := filepath.Glob(filepath.Join(a, "db", pattern))
	for _, name := range tables {
		data, err := os.ReadFile(name)
		must(t, err)
		must(t, os.WriteFile(name, bytes.ReplaceAll(data, []byte("mark1"), []byte("MARK1")), 0o600))
	}
	r, err := Run(t.Context(), Config{Data: filepath.Join(dir, "new"), Survivors: []string{a, b},
		Store: options(nil)})
	must(t, err)
	if s := r.Shards[1]; s.State != MayLack || s.Source != b || len(r.Notes) != 1 ||
		r.Shards[0].State != Complete {
		t.Errorf("%+v", r)
	}
}

func TestTarget(t *testing.T) {
	fs := vfs.NewMem()
	survivor(t, fs, "node", old.Cluster, 1, 0, 1)
	cfg := Config{Bucket: backupOf(t, nil), Store: options(fs)}
	run := func(dir string) error {
		cfg := cfg
		cfg.Data = dir
		_, err := Run(t.Context(), cfg)
		return err
	}
	must(t, errors.Join(fs.MkdirAll("volume/lost+found", 0o700), fs.MkdirAll("other/db", 0o700)))
	wantError(t, run("node"), "not empty")
	wantError(t, run("other"), "not empty")
	wantError(t, run("node/FORMAT"), "is a file")
	must(t, run("volume"))
	wantError(t, run("volume"), "finished restore")

	first, err := store.BeginRestore("new", options(fs))
	must(t, err)
	wantError(t, run("new"), "in use")
	must(t, first.Close())
	must(t, run("new"))
}

// After a crash at any write, either no node starts and the restore can be repeated, or all is
// there.
func TestCrashAtEveryWrite(t *testing.T) {
	key := valueKey(in(0), "k")
	cfg := Config{Data: "new", Settings: Settings{Shards: 1},
		Bucket: backupOf(t, map[ring.ShardID][]shard.Write{0: {put(key, "v")}})}
	disk := vfs.NewCrashableMem()
	crashes := make(chan *vfs.MemFS, 1000)
	cfg.Store = options(errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			crashes <- disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: len(crashes) % 3 * 50,
				RNG: rand.New(rand.NewPCG(uint64(len(crashes)), 0))})
		}
		return nil
	})))
	_, err := Run(t.Context(), cfg)
	must(t, err)
	crashes <- disk.CrashClone(vfs.CrashCloneCfg{})
	close(crashes)
	for fs := range crashes {
		if len(crashes)%slowtest.Pick(16, 1) != 0 {
			continue
		}
		if cfg.Store = options(fs); store.CheckRestore("new", cfg.Store) == nil {
			if len(crashes) == 0 {
				t.Fatal("a crash has undone a finished restore")
			}
			if _, err := fs.Stat("new/db"); err == nil {
				_, err := store.Open("new", cfg.Store)
				wantError(t, err, "has not finished")
			}
			_, err := Run(t.Context(), cfg)
			must(t, err)
		}
		if got := contents(t, fs, "new"); len(got) != 1 || got[0][string(key)] != "v" {
			t.Fatalf("%d crashes before the last: %q", len(crashes), got)
		}
	}
}

// breakJournal takes the blob file of a record of the journal from a directory.
func breakJournal(t *testing.T, fs vfs.FS, dir string) {
	t.Helper()
	e, err := store.Open(dir, options(fs))
	must(t, err)
	entry := make([]byte, 64<<10) // so large that its record gets a blob file
	rand.NewChaCha8([32]byte{}).Read(entry)
	b := e.NewBatch()
	b.SetEntry(ring.ShardID(0).Group(), 2, nil, entry)
	must(t, errors.Join(b.Commit(true), b.Close(), e.Close()))

	e, err = store.Open(dir, options(fs)) // a start writes the blob file
	must(t, err)
	must(t, e.Close())
	names, err := fs.List(dir + "/db")
	must(t, err)
	blob := slices.IndexFunc(names, func(name string) bool { return strings.HasSuffix(name, ".blob") })
	must(t, fs.Remove(dir+"/db/"+names[blob]))
}

func TestDamagedJournalCostsNoAppliedState(t *testing.T) {
	fs := vfs.NewMem()
	survivor(t, fs, "only", old.Cluster, 1, 0, 1)
	breakJournal(t, fs, "only")

	r, err := Run(t.Context(), Config{Data: "new", Survivors: []string{"only"}, Store: options(fs)})
	must(t, err)
	for s, m := range contents(t, fs, "new") {
		if m[string(valueKey(in(ring.ShardID(s)), "k"))] != "only" || r.Shards[s].State != MayLack {
			t.Errorf("shard %d has %q, and is reported as %+v", s, m, r.Shards[s])
		}
	}
}
