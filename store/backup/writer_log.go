package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

const (
	fileBytes = 64 << 20 // above this, a round takes several files
	idleEvery = time.Minute
	readers   = 4 // shards that are read at once
)

// Round is how far the logs are to be copied.
type Round struct {
	Positions map[ring.ShardID]shard.Position // a shard that has none stays where it is
	IsMoment  bool
	Time      time.Time
	Force     bool // store a file also if nothing has changed
}

// Append copies the logs up to the positions of a round. reached says that the newest file now ends
// at that moment. A shard that cannot be read stays behind, and then it does not.
func (w *Writer) Append(ctx context.Context, r Round) (reached bool, _ error) {
	w.mu.Lock()
	head, fresh := w.head, time.Since(w.stored) < idleEvery && !w.wantsFile() && !w.changesKey()
	w.mu.Unlock()
	if head == nil && len(r.Positions) < w.cfg.Settings.Shards {
		return false, nil
	}
	copies := make([]logCopy, w.cfg.Settings.Shards)
	changed := head == nil || r.IsMoment && !head.Log.isMoment()
	for s := range copies {
		c := &copies[s]
		if head != nil {
			c.at = head.Log.Shards[s].position()
		}
		c.to = c.at
		// Without a moment, a position may come from an owner that was replaced.
		if to, ok := r.Positions[ring.ShardID(s)]; ok && (r.IsMoment || to.Index > c.at.Index) {
			c.to = to
		}
		changed = changed || c.to != c.at
	}
	if !changed && fresh && !r.Force && !w.gone.Load() {
		return r.IsMoment, nil
	}
	for {
		if err := w.checkPlace(ctx); err != nil {
			return false, err
		}
		if head != nil {
			w.readLogs(ctx, copies)
		}
		if err := context.Cause(ctx); err != nil {
			return false, err
		}
		var pieces []piece
		more, failed := false, false
		for s := range copies {
			c := &copies[s]
			if head == nil {
				c.at = c.to
			}
			pieces, c.pieces = append(pieces, c.pieces...), nil
			more, failed = more || c.at != c.to && !c.failed, failed || c.failed
		}
		reached = r.IsMoment && !more && !failed
		origin, err := w.nextOrigin(ctx, head)
		if err != nil {
			return false, err
		}
		head = w.next(head, copies, pieces, r.Time, reached)
		head.Log.Origin = origin
		if err := w.store(ctx, head, pieces); err != nil {
			return false, err
		}
		w.checkLink(ctx, head)
		w.mu.Lock()
		w.head, w.stored = head, time.Now()
		if reached {
			w.moment = head
		}
		w.moveLandmark()
		w.mu.Unlock()
		for s := range copies {
			if c := &copies[s]; c.gap != nil {
				w.cfg.Gap(ring.ShardID(s), c.gap)
				c.gap = nil
			}
		}
		if err := w.storeClaim(ctx, origin); err != nil {
			return false, err
		}
		if !more {
			return reached, nil
		}
	}
}

// checkLink looks for the file before one that was just stored. If it is gone, no base leads here.
//
// A directory whose mount has gone, or come back, takes files as if nothing had happened. Without
// this look, the writer would announce moments that cannot be restored until Tidy finds out.
func (w *Writer) checkLink(ctx context.Context, h *header) {
	if h.Log.Prev.Number == 0 {
		return
	}
	_, err := w.get(ctx, logPath(w.cluster, h.Log.Prev), 0, 1)
	if !errors.Is(err, errMissing) {
		return // the bucket has just taken a file; any other error says nothing of the chain
	}
	w.mu.Lock()
	w.lost = h.Log.File.Number
	clear(w.bases)
	w.mu.Unlock()
	w.gone.Store(w.cfg.HadFiles != nil && w.cfg.HadFiles()) // h may be all that is there
	w.cfg.Failed(fmt.Errorf("all shards need a new base snapshot, because %w from %v: check its "+
		"mount, and let nothing but the cluster delete there", err, w.bucket))
}

// logCopy is one shard's part of a round.
type logCopy struct {
	at, to shard.Position
	pieces []piece
	gap    error // why the next file follows a gap
	failed bool
}

var errUnfit = errors.New("the log does not continue what the bucket has")

// readLogs reads until all shards have arrived, or a file is full.
func (w *Writer) readLogs(ctx context.Context, copies []logCopy) {
	var size atomic.Int64
	var g errgroup.Group
	g.SetLimit(readers)
	for s := range ring.ShardID(len(copies)) {
		g.Go(func() error {
			for c := &copies[s]; c.at != c.to && !c.failed && size.Load() < fileBytes; {
				size.Add(int64(w.readLog(ctx, s, c)))
			}
			return nil
		})
	}
	_ = g.Wait() // the goroutines return no errors
}

// readLog reads one section, and returns its size.
func (w *Writer) readLog(ctx context.Context, s ring.ShardID, c *logCopy) int {
	var p Packed
	at, err := c.at, errUnfit
	if c.at.Index < c.to.Index {
		p, at, err = w.cfg.Source.ReadLog(ctx, s, c.at, c.to.Index)
	}
	// The owner and the reader each found the fence by itself. If they differ, the reader began
	// with another history, and has copied the wrong batches.
	if err == nil && (at.Index <= c.at.Index || at.Index >= c.to.Index && at != c.to) {
		err = errUnfit
	}
	switch {
	case errors.Is(err, ErrGap) || errors.Is(err, errUnfit):
		c.at, c.gap, c.pieces = c.to, err, nil
	case err != nil:
		c.failed = true
		if ctx.Err() == nil {
			w.cfg.Failed(fmt.Errorf("cannot read the log of shard %d: %w", s, err))
		}
	default:
		c.at = at
		if p.Raw > 0 {
			c.pieces = append(c.pieces, piece{s, p})
		}
	}
	return len(p.Data)
}

// next returns the header of the file after prev, which may be nil.
func (w *Writer) next(prev *header, copies []logCopy, pieces []piece, at time.Time,
	isMoment bool) *header {
	l := &log{Writer: w.cfg.Boot, Shards: make([]shardLog, len(copies)), StandsDown: true}
	if w.cfg.Every > time.Minute {
		l.Every = w.cfg.Every.Milliseconds()
	}
	if prev != nil {
		l.Prev = prev.Log.File
		l.PrevHash = prev.hash
		l.Before = prev.Log.Before
		l.Last = prev.Log.Last
		l.Shards = slices.Clone(prev.Log.Shards)
		if l.Prev.Token != w.cfg.Token {
			l.Before = l.Prev
		} else {
			l.Offset = prev.Log.Offset + prev.size()
		}
	}
	l.File = (ref{w.cfg.Token, l.Prev.Number + 1, at.UnixMilli()})
	if isMoment {
		l.Last = l.File
	}
	for _, p := range pieces {
		l.Shards[p.shard].Bytes += int64(len(p.Data))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for s := range l.Shards {
		l.Shards[s].setPosition(copies[s].at)
		if prev == nil || copies[s].gap != nil {
			l.Shards[s].Since = l.File.Number
		}
		l.Shards[s].Base = w.baseOf(l, ring.ShardID(s))
	}
	return &header{Path: logPath(w.cluster, l.File), Log: l}
}
