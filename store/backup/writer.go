package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// Source reads the shards of a cluster, from any of their replicas. Its methods are called by
// several goroutines at once.
type Source interface {
	// ReadLog returns the writes that took effect after a position, up to the index `to` or to an
	// earlier one, and where they end. It returns ErrGap if no replica has the entries.
	ReadLog(ctx context.Context, s ring.ShardID, from shard.Position,
		to uint64) (Packed, shard.Position, error)
	// ReadPage returns the next keys after one, of a state that has reached the index atLeast.
	ReadPage(ctx context.Context, s ring.ShardID, after []byte, atLeast uint64) (Page, error)
}

// Page is some keys of a shard, as they were at one index.
type Page struct {
	Packed Packed `msgpack:"packed"`
	First  []byte `msgpack:"first"`
	Last   []byte `msgpack:"last"`
	Index  uint64 `msgpack:"index"`
	More   bool   `msgpack:"more"`
}

var (
	// ErrGap means that a part of a shard's log is gone.
	ErrGap = errors.New("no replica has the entries")
	// ErrTaken means that a copy of this cluster writes to the bucket, or has done so.
	ErrTaken = errors.New("another copy of this cluster has written there")
)

// WriterConfig configures a Writer.
type WriterConfig struct {
	Bucket   bucket.Bucket
	Settings Settings
	Token    shard.Token // of the system shard
	Boot     ring.BootID
	Source   Source
	Keep     time.Duration // how far back moments reach; 0: nothing is deleted
	Every    time.Duration // between restore points
	// Failed is told of each error that the writer gets over by itself.
	Failed func(error)
	// Origin returns how the cluster began. If it is nil, files have no origin.
	Origin func() *Origin
	// Gap is told of each gap, once it is stored.
	Gap func(s ring.ShardID, why error)
	// Pruned is told of what each Tidy has deleted. It may be nil.
	Pruned func(Pruned)
	// HadFiles is asked when the bucket has no backup of the cluster. While it says that there was
	// one, the writer stores nothing and returns ErrGone. If it is nil, the writer begins anew.
	HadFiles func() bool
	// Landmark is the last [State.Landmark] of an earlier writer to this place. It may be zero.
	Landmark Name
}

// Writer stores the files of one tenure of the system shard. It needs no state but the bucket. One
// goroutine calls Append, one Tidy, and any StoreBase, each for another shard.
type Writer struct {
	cfg WriterConfig
	files
	gone atomic.Bool // the last look did not find the backup: see checkPlace

	claimChecked bool // the claim file needs no further look; only Append uses it

	mu      sync.Mutex
	head    *header    // the newest file; nil before the first
	stored  time.Time  // when this writer stored it
	moment  *header    // the newest file that ends at a moment; may be nil
	bases   [][]*index // by shard: the last ones that are whole, oldest first
	begun   []uint64   // by shard: the file at which this writer began its last base
	running []bool     // by shard: a base is being stored
	lost    uint64     // no base counts that began before this file: see checkLink
	taken   error      // see ErrTaken
	full    uint64     // each shard needs a base that began at this file or later: see Full
	keep    time.Duration
	key     *secretKey // of the next log file; may be nil

	landmark Name // see State
}

// NewWriter finds the end of the chain, and the bases that lead there.
func NewWriter(ctx context.Context, cfg WriterConfig) (*Writer, error) {
	n := cfg.Settings.Shards
	w := &Writer{cfg: cfg, files: files{cfg.Bucket, cfg.Settings.Cluster},
		bases: make([][]*index, n), begun: make([]uint64, n), running: make([]bool, n)}
	w.keep, w.landmark = cfg.Keep, cfg.Landmark
	if keys := KeysOf(cfg.Bucket).all; len(keys) > 0 {
		w.key = keys[0]
	}
	b, err := open(ctx, w.files)
	if err == nil {
		err = w.refuseWrongPlace(ctx, b, cfg.Landmark)
	}
	if err != nil {
		return nil, err
	}
	if b.top.Token >= cfg.Token {
		return nil, w.errTaken(b.top)
	}
	if b.head == nil {
		return w, nil
	}
	if b.head.Settings != cfg.Settings {
		return nil, w.errTaken(b.top)
	}
	w.head = b.head
	if w.moment, err = b.lastMoment(ctx, b.head); err != nil {
		w.moment = nil // the next moment takes its place
	}
	found, _, err := b.soundBases(ctx)
	for s, x := range found {
		if x != nil {
			w.bases[s] = []*index{x}
		}
	}
	return w, err
}

func (w *Writer) errTaken(r ref) error {
	return fmt.Errorf("cannot write to %v: %w, such as the file %s; give --backup another prefix",
		w.bucket, ErrTaken, logPath(w.cluster, r))
}

// State is what the bucket has, as far as the writer knows.
type State struct {
	Stored []uint64 // by shard: up to which index it has the log. nil before the first file
	File   string   // path of the newest log file
	Moment Moment   // the newest one; may be zero
	// Bookmark is the name of Moment as users know it.
	Bookmark string
	// Lacking is how many shards have no base that leads to Moment. It can be restored if none has.
	Lacking int
	// Stale is how many shards reach Moment only from a base that is older than the call of Full.
	Stale int
	// Key is the ID of the key that encrypts File, if any.
	Key string
	// Landmark is a file that the backup has reached. A place whose files end before it counts as
	// empty: it is an older backup, such as one below a mount. It changes rarely.
	Landmark Name
}

// State returns what the bucket has.
func (w *Writer) State() (st State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	st.Lacking, st.Landmark = len(w.bases), w.landmark
	if w.head == nil {
		return st
	}
	st.File, st.Key = w.head.Path, w.head.key.String()
	for i := range w.head.Log.Shards {
		st.Stored = append(st.Stored, w.head.Log.Shards[i].Index)
	}
	if w.moment != nil {
		st.Moment, st.Bookmark = w.moment.Log.File.moment(), w.moment.bookmark()
		for s := range ring.ShardID(len(w.bases)) {
			if start := w.baseOf(w.moment.Log, s); start != 0 {
				st.Lacking--
				if start < w.full {
					st.Stale++
				}
			}
		}
	}
	return st
}

// baseOf returns the number at which the newest base began that leads to the end of l, or 0. The
// caller holds the lock.
func (w *Writer) baseOf(l *log, s ring.ShardID) uint64 {
	for _, x := range slices.Backward(w.bases[s]) {
		if x.leadsTo(l, s) {
			return x.Start.Number
		}
	}
	return 0
}

// The pauses between two tries to store a file.
const minPause, maxPause = 200 * time.Millisecond, 5 * time.Second

// store stores a file, however long that takes. It must not give up: a request that has failed may
// still take effect, so the name can never have other bytes.
func (w *Writer) store(ctx context.Context, h *header, pieces []piece) error {
	h.Settings = w.cfg.Settings
	w.assignKey(h)
	data, err := h.encode(pieces)
	if err != nil {
		return err
	}
	clear(pieces) // the wait may be long
	u := upload{files: w.files, path: h.Path, data: data}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		w.mu.Lock()
		err := w.taken
		w.mu.Unlock()
		if err != nil {
			return err
		}
		if h.Log == nil || pause > minPause { // Append has just looked
			err = w.checkPlace(ctx)
		}
		if err == nil {
			err = u.tryPut(WithoutRetries(ctx))
		}
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			w.cfg.Failed(err)
		}
		if sleep.For(ctx, pause) != nil {
			return context.Cause(ctx)
		}
	}
}

// Sees reports whether a bucket has a file.
func Sees(ctx context.Context, b bucket.Bucket, path string) error {
	_, err := files{bucket: b}.get(WithoutRetries(ctx), path, 0, 1)
	return err
}
