package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	partBytes = 16<<20 - 256<<10 // of sections; the rest of 16 MiB is for the header
	partPages = 4096

	// A base bounds what a restore must read: the number of log files, and their size.
	baseFiles = 50_000
	baseAge   = time.Hour
	// The oldest base holds the log of all shards in the bucket, so a quiet shard needs one too.
	baseEvery = 24 * time.Hour

	pageTries = 10
)

// isDue reports whether a shard needs a base at the end of l. x is its newest one, or nil.
func isDue(x *index, l *log, s ring.ShardID, keep time.Duration) bool {
	at, every := &l.Shards[s], baseEvery
	if keep > 0 {
		every = min(every, max(keep/2, baseAge))
	}
	return x == nil || x.Start.Number < at.Since || l.File.Number-x.Start.Number >= baseFiles ||
		l.KeySince != nil && x.Start.Number < l.KeySince.Number ||
		l.File.time().Sub(x.Start.time()).Abs() >= every ||
		l.File.time().Sub(x.Start.time()).Abs() >= baseAge && at.Bytes-x.Bytes > x.size()
}

// Full makes a new base due for every shard. Once [State] has neither Lacking nor Stale, its
// restore point needs no file that was stored before this call.
func (w *Writer) Full() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.head != nil {
		w.full = w.head.Log.File.Number + 1
	}
}

// Due returns the shards for which StoreBase should be called now. Those that have no base that
// leads to the newest file come first.
func (w *Writer) Due() []ring.ShardID {
	w.mu.Lock()
	defer w.mu.Unlock()
	var urgent, rest []ring.ShardID
	for s := range ring.ShardID(len(w.bases)) {
		switch {
		case !w.isDue(s) || !w.mayBegin(s) || w.running[s]:
		case w.baseOf(w.head.Log, s) == 0:
			urgent = append(urgent, s)
		default:
			rest = append(rest, s)
		}
	}
	return append(urgent, rest...)
}

func (w *Writer) isDue(s ring.ShardID) bool {
	var newest *index
	if n := len(w.bases[s]); n > 0 {
		newest = w.bases[s][n-1]
	}
	return w.head != nil && (isDue(newest, w.head.Log, s, w.keep) || newest.Start.Number < w.full)
}

// mayBegin reports whether a base that begins at the newest file has a name of its own. An earlier
// try, or the writer of that file, may still store parts under that name.
func (w *Writer) mayBegin(s ring.ShardID) bool {
	f := w.head.Log.File
	return f.Token == w.cfg.Token && f.Number > w.begun[s] && f.Number >= w.full
}

// wantsFile reports whether a base waits for a file to begin at. The caller holds the lock.
func (w *Writer) wantsFile() bool {
	for s := range ring.ShardID(len(w.bases)) {
		if w.isDue(s) && !w.mayBegin(s) && !w.running[s] {
			return true
		}
	}
	return false
}

// StoreBase stores a base of a shard, if one is due. It begins at the newest log file.
func (w *Writer) StoreBase(ctx context.Context, s ring.ShardID) error {
	w.mu.Lock()
	start, begin := w.head, w.isDue(s) && w.mayBegin(s) && !w.running[s]
	if begin {
		w.begun[s], w.running[s] = start.Log.File.Number, true
	}
	w.mu.Unlock()
	if !begin {
		return nil
	}
	x, err := w.copyBase(ctx, s, start)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running[s] = false
	if err != nil {
		return fmt.Errorf("cannot store a base snapshot of shard %d: %w", s, err)
	}
	if x.Start.Number < w.lost {
		return nil
	}
	// The one before it leads to the moments until the log has reached its newest page.
	w.bases[s] = append(w.bases[s][max(len(w.bases[s])-1, 0):], x)
	w.moveLandmark()
	return nil
}

func (w *Writer) copyBase(ctx context.Context, s ring.ShardID, start *header) (*index, error) {
	at := start.Log.Shards[s]
	x := &index{Start: start.Log.File, StartHash: start.hash, Bytes: at.Bytes, High: at.Index}
	dir := baseDir(w.cluster, s, x.Start.name())
	var pages []piece
	var first, after []byte
	size := 0
	flush := func() error {
		if len(pages) == 0 {
			return nil
		}
		h := &header{Path: dir + "/" + partName(len(x.Parts))}
		err := w.store(ctx, h, pages)
		x.Parts, pages, size = append(x.Parts, part{first, h.size(), h.hash}), nil, 0
		return err
	}
	for more := true; more; {
		// A page from before the start would lack writes that the log after the start lacks too.
		p, err := w.readPage(ctx, s, after, at.Index)
		if err != nil {
			return nil, err
		}
		x.High, more = max(x.High, p.Index), p.More
		if p.Packed.Raw == 0 {
			break
		}
		if size+len(p.Packed.Data) > partBytes || len(pages) == partPages {
			if err := flush(); err != nil {
				return nil, err
			}
		}
		if len(pages) == 0 {
			first = p.First
		}
		pages, size, after = append(pages, piece{s, p.Packed}), size+len(p.Packed.Data), p.Last
	}
	if err := flush(); err != nil {
		return nil, err
	}
	return x, w.store(ctx, &header{Path: dir + "/" + indexName, Index: x}, nil)
}

// readPage tries for half a minute, because a base that fails begins anew.
func (w *Writer) readPage(ctx context.Context, s ring.ShardID, after []byte,
	atLeast uint64) (Page, error) {
	for try, pause := 1, minPause; ; try, pause = try+1, min(2*pause, maxPause) {
		p, err := w.cfg.Source.ReadPage(ctx, s, after, atLeast)
		if err == nil && (p.Index < atLeast || p.More && p.Packed.Raw == 0) {
			err = errors.New("a replica has sent a page that was not asked for")
		}
		if err == nil || try == pageTries {
			return p, err
		}
		if sleep.For(ctx, pause) != nil {
			return p, context.Cause(ctx)
		}
	}
}
