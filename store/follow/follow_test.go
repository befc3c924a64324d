package follow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/backuptest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/backup/bucket/s3test"
	"github.com/ringfence/ringfence/store/shard"
)

const shards = 4

var errCrash = errors.New("the process is killed")

// sink keeps all that it is given, also across a crash in the middle of a round.
type sink struct {
	states   []backuptest.State
	position []byte
	fuse     int // the call that fails; 0: none
}

func (s *sink) burn() error {
	if s.fuse--; s.fuse == 0 {
		return errCrash
	}
	return nil
}

func (s *sink) Select(ws []shard.Write) ([]shard.Write, error) {
	if slices.ContainsFunc(ws, func(w shard.Write) bool { return string(w.Key) == "unknown" }) {
		return nil, shard.ErrUnknownRecord
	}
	return ws, s.burn()
}

func (s *sink) Reset(_ context.Context, from backup.Settings) error {
	s.states = nil
	for range from.Shards {
		s.states = append(s.states, backuptest.State{})
	}
	return s.burn()
}

func (s *sink) Clear(_ context.Context, shards []ring.ShardID) error {
	for _, of := range shards {
		clear(s.states[of])
	}
	return s.burn()
}

func (s *sink) Apply(_ context.Context, of ring.ShardID, ws []shard.Write) error {
	s.states[of].Apply(ws)
	return s.burn()
}

func (s *sink) Commit(position []byte) error {
	if err := s.burn(); err != nil {
		return err
	}
	s.position = position
	return s.burn()
}

// site is a cluster, and a follower of its backup.
type site struct {
	*backuptest.Cluster
	t      *testing.T
	bucket *bucket.Memory
	rand   *rand.Rand
	points map[string][]backuptest.State // by bookmark

	fs *vfs.MemFS
	sink
	f *Follower
}

func newSite(t *testing.T, seed uint64) *site {
	s := &site{t: t, bucket: bucket.NewMemory(), rand: rand.New(rand.NewPCG(seed, 7)),
		points: map[string][]backuptest.State{}, fs: vfs.NewCrashableMem()}
	s.Cluster = backuptest.New(t, s.bucket, 1, shards)
	s.restart()
	return s
}

func (s *site) restart() {
	s.t.Helper()
	s.fs, s.fuse = s.fs.CrashClone(vfs.CrashCloneCfg{}), 0
	var err error
	if s.f, err = Open(s.t.Context(), s.fs, "/", &s.sink, s.position); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write() {
	for range 12 {
		k := byte('a' + s.rand.IntN(12))
		w := shard.Write{Key: []byte{k}, Value: fmt.Append(nil, s.rand.Uint32())}
		switch s.rand.IntN(8) {
		case 0:
			w = shard.Write{Key: w.Key, End: []byte{k + 3}, Delete: true}
		case 1, 2:
			w = shard.Write{Key: w.Key, Delete: true}
		}
		s.CommitTo(ring.ShardID(s.rand.IntN(shards)), w)
	}
}

// record stores a restore point, and remembers its state.
func (s *site) record(store func() string) string {
	bookmark := store()
	for _, state := range s.States {
		s.points[bookmark] = append(s.points[bookmark], maps.Clone(state))
	}
	return bookmark
}

func (s *site) change() string {
	s.write()
	return s.record(s.StorePoint)
}

func (s *site) advance() (Round, error) {
	return s.f.Advance(s.t.Context(), Source{Bucket: s.bucket})
}

// want fails unless the sink is exactly at a restore point.
func (s *site) want(bookmark string) {
	s.t.Helper()
	equal := func(a, b backuptest.State) bool { return maps.EqualFunc(a, b, bytes.Equal) }
	if got := s.f.Mark().Bookmark; got != bookmark {
		s.t.Fatalf("the follower is at %q, want %q", got, bookmark)
	} else if got != "" && !slices.EqualFunc(s.states, s.points[got], equal) {
		s.t.Fatalf("at %s the sink has %q, want %q", got, s.states, s.points[got])
	}
}

func (s *site) wantRound(bookmark string, reloaded int) {
	s.t.Helper()
	if r, err := s.advance(); err != nil || !r.Moved || r.Reloaded != reloaded {
		s.t.Fatalf("want a round that reloads %d shards: %+v, %v", reloaded, r, err)
	}
	s.want(bookmark)
}

// findLog returns the path of the log file at whose end a restore point is.
func (s *site) findLog(bookmark string) string {
	s.t.Helper()
	parts := strings.Split(bookmark, "-")
	dir := fmt.Sprintf("%v/log/%s/0000000", s.ID, parts[1])
	entries, _ := s.bucket.List(s.t.Context(), dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name, parts[2]) {
			return dir + "/" + e.Name
		}
	}
	s.t.Fatalf("%s has no file", bookmark)
	return ""
}

func (s *site) removeLog(bookmark string) (restore func()) {
	path := s.findLog(bookmark)
	b, _ := s.bucket.Get(s.t.Context(), path, 0, 1<<20)
	_ = s.bucket.Delete(s.t.Context(), path)
	return func() { _ = s.bucket.Put(s.t.Context(), path, b) }
}

// TestCrashLeavesARestorePoint kills the follower at random calls of its sink. Without a bucket, it
// must then have exactly one restore point.
func TestCrashLeavesARestorePoint(t *testing.T) {
	for seed := range uint64(8) {
		s := newSite(t, seed)
		for range 40 {
			s.write()
			switch s.rand.IntN(6) {
			case 0:
				s.Tear(ring.ShardID(s.rand.IntN(shards)))
			case 1:
				s.ChangeWriter()
			}
			newest := s.record(s.StorePoint)

			s.fuse = s.rand.IntN(16)
			if _, err := s.advance(); err == nil {
				s.want(newest)
			} else if !errors.Is(err, errCrash) {
				t.Fatalf("seed %d: %v", seed, err)
			}
			s.restart()
			s.want(s.f.Mark().Bookmark)
		}
	}
}

func TestGapReloadsOnlyItsShard(t *testing.T) {
	s := newSite(t, 1)
	s.wantRound(s.change(), shards)
	s.change()
	s.wantRound(s.change(), 0)

	last := s.change()
	s.write()
	s.Tear(2)
	s.StoreLog()
	s.wantRound(last, 0) // the later restore point has no base yet
	if r, err := s.advance(); r.Moved || err != nil {
		t.Fatalf("while the base is missing: %+v, %v", r, err)
	}
	s.wantRound(s.change(), 1)
}

func TestLostLogIsReplacedByBases(t *testing.T) {
	for _, damage := range []string{"removed", "changed"} {
		s := newSite(t, 2)
		first := s.change()
		s.wantRound(first, shards)

		path := s.findLog(s.change())
		s.change()
		b, _ := s.bucket.Get(t.Context(), path, 0, 1<<20)
		_ = s.bucket.Delete(t.Context(), path)
		if damage == "changed" {
			b = bytes.Clone(b)
			b[len(b)-1] ^= 1
			_ = s.bucket.Put(t.Context(), path, b)
		}
		if _, err := s.advance(); err == nil || !strings.Contains(err.Error(), path) {
			t.Fatalf("%s: want an error that names the file: %v", damage, err)
		}
		s.want(first)
		s.wantRound(s.record(s.StoreFull), shards)
	}
}

func TestUnknownRecordKeepsTheLastPoint(t *testing.T) {
	s := newSite(t, 3)
	good := s.change()
	s.wantRound(good, shards)

	s.write()
	s.CommitTo(shards-1, shard.Write{Key: []byte("unknown")})
	s.StorePoint()
	if _, err := s.advance(); !errors.Is(err, shard.ErrUnknownRecord) || IsPassing(err) {
		t.Fatal(err)
	}
	s.want(good)
}

func TestShorterBackupIsWaitedFor(t *testing.T) {
	s := newSite(t, 4)
	old := s.change()
	newest := s.change()
	s.wantRound(newest, shards)

	restore := s.removeLog(newest)
	if _, err := s.advance(); !IsPassing(err) {
		t.Fatalf("want an error that passes: %v", err)
	}
	s.want(newest)
	restore()
	s.wantRound(s.change(), 0)

	at, _ := backup.ParseWhen(old, time.Now())
	if _, err := s.f.Advance(t.Context(), Source{Bucket: s.bucket, At: at}); err != nil {
		t.Fatal(err)
	}
	s.want(old)
}

func TestDamagedSpoolStartsOver(t *testing.T) {
	s := newSite(t, 5)
	s.wantRound(s.change(), shards)
	newest := s.change()
	s.fuse = shards + 2 // the download is complete
	if _, err := s.advance(); !errors.Is(err, errCrash) {
		t.Fatal(err)
	}

	f, err := s.fs.OpenReadWrite("/"+fileSpool, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	info, _ := f.Stat()
	if _, err := f.WriteAt([]byte{0xff}, info.Size()-frameHead-1); err != nil || f.Sync() != nil {
		t.Fatal(err)
	}

	s.restart()
	s.want("")
	s.wantRound(newest, shards)
}

// TestRoundNeedsFewRequests: a bucket charges for each, and a follower asks forever.
func TestRoundNeedsFewRequests(t *testing.T) {
	s := newSite(t, 6)
	for range 20 {
		s.ChangeWriter()
		s.change()
	}
	server := s3test.Serve(t, s.bucket)
	src := Source{Bucket: server.Bucket()}
	for round := range 3 {
		if round == 2 {
			s.change()
		}
		server.TakeCounts()
		if _, err := s.f.Advance(t.Context(), src); err != nil {
			t.Fatal(err)
		}
		if n := server.TakeCounts(); round > 0 && n.Total() > 8 || n.Put+n.Delete > 0 {
			t.Errorf("round %d has made the requests %+v", round, n)
		}
	}
}
