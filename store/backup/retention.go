package backup

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

const (
	spare         = time.Hour      // added to --backup-keep
	leftoversStay = 24 * time.Hour // their writer may still be at work
)

// isOlder reports whether e is older than age, seen from the newest file.
//
// The nodes' clocks made the names, and the bucket's clock the times of the listing. Both must say
// so, each against its own time of the newest file. Else one clock that jumps ahead would make the
// whole backup old.
func (e entry) isOlder(newest entry, age time.Duration) bool {
	byName, byBucket := newest.time().Sub(e.time()) > age, newest.modified.Sub(e.modified) > age
	return byName && byBucket || mutOneClock() && (byName || byBucket)
}

// firstKept returns the number at which the oldest base begins that a shard keeps: the one that the
// oldest promised moment needs, or the last but one. whole are its bases, oldest first.
func firstKept(whole []*index, promised *log, s ring.ShardID) uint64 {
	if mutLastBase() {
		return promised.File.Number
	}
	keep := 0
	for i, x := range whole[:max(len(whole)-1, 0)] {
		if x.Start.Number <= promised.File.Number && x.High <= promised.Shards[s].Index {
			keep = i
		}
	}
	if len(whole) == 0 {
		return promised.File.Number
	}
	return min(whole[keep].Start.Number, promised.File.Number)
}

// prune deletes what no moment within keep needs.
func (b *Backup) prune(ctx context.Context, keep time.Duration) error {
	newest, err := b.entry(ctx, b.head.Log.File.name())
	if err != nil {
		return err
	}
	promised, err := b.oldestPromised(ctx, newest, keep+spare)
	if err != nil {
		return err
	}
	firsts := make([]uint64, len(b.bases))
	err = forEach(ctx, len(firsts), func(ctx context.Context, s int) (err error) {
		firsts[s], err = b.pruneBases(ctx, ring.ShardID(s), promised, newest)
		return err
	})
	if err != nil {
		return err
	}
	if mutLogByAge() && promised != nil {
		firsts = []uint64{promised.File.Number}
	}
	return b.pruneLog(ctx, slices.Min(firsts), newest)
}

// oldestPromised returns the last moment that is older than age, or nil.
func (b *Backup) oldestPromised(ctx context.Context, newest entry, age time.Duration) (*log,
	error) {
	low, err := b.lowest(ctx)
	if err != nil {
		return nil, err
	}
	// If a clock has jumped, the search may stop at an earlier file, which only keeps more.
	var old entry
	for high := newest.Number; low < high; {
		mid := low + (high-low)/2
		e, err := b.entry(ctx, b.nameOf(mid))
		switch {
		case isFault(err):
			low = mid + 1
		case err != nil:
			return nil, err
		case e.isOlder(newest, age):
			old, low = e, mid+1
		default:
			high = mid
		}
	}
	if old.Number == 0 {
		return nil, nil
	}
	h, err := b.read(ctx, old.ref)
	if err == nil && h.Log.Last.Number != 0 {
		h, err = b.read(ctx, h.Log.Last)
	}
	if isFault(err) {
		return nil, nil // soon another file is the last old one
	} else if err != nil {
		return nil, err
	}
	return h.Log, nil
}

// pruneBases deletes bases of a shard, and returns the first log file that it needs.
func (b *Backup) pruneBases(ctx context.Context, s ring.ShardID, promised *log,
	newest entry) (first uint64, _ error) {
	all, err := b.basesOf(ctx, s)
	if err != nil {
		return 0, err
	}
	if promised != nil {
		// Of the bases after the promised moment, two are enough to decide.
		var whole []*index
		later := 0
		for _, x := range all {
			if !b.has(x.start) || later == 2 {
				continue
			}
			if err := b.readIndex(ctx, x); err != nil {
				return 0, err
			}
			if x.fault == nil {
				if whole = append(whole, x.index); x.start.Number > promised.File.Number {
					later++
				}
			}
		}
		first = firstKept(whole, promised, s)
	}
	for _, x := range all {
		leftover := b.isLeftover(x.start) || x.unfinished()
		if x.start.Number >= first && !leftover {
			continue
		}
		entries, err := b.list(ctx, x.dir)
		if err != nil {
			return 0, err
		}
		if leftover && slices.ContainsFunc(entries, func(e bucket.Entry) bool {
			return newest.modified.Sub(e.Modified) <= leftoversStay
		}) || x.unfinished() && x.start.Token == newest.Token && x == all[len(all)-1] {
			continue
		}
		// The index sorts last and goes first: without it, the rest is an unfinished base.
		for _, e := range slices.Backward(entries) {
			if err := b.delete(ctx, x.dir+"/"+e.Name); err != nil {
				return 0, err
			}
		}
	}
	return first, nil
}

// isLeftover reports whether the chain is known to have another file in the place of n.
func (c *chain) isLeftover(n Name) bool {
	in := c.nameOf(n.Number)
	return in.Token != 0 && in != n
}

// pruneLog deletes the log files before a number, oldest first, and old leftovers.
func (b *Backup) pruneLog(ctx context.Context, first uint64, newest entry) error {
	low, err := b.lowest(ctx)
	if err != nil {
		return err
	}
	var gone []entry
	for _, t := range b.tokens {
		// Only the two ends of a token's files need to be listed.
		var from uint64
		if i := slices.IndexFunc(b.runs, func(r run) bool { return r.token == t }); i >= 0 {
			from = b.runs[i].last + 1
			for n := max(low, b.runs[i].first); n < min(first, from); n++ {
				if e, err := b.entry(ctx, Name{t, n}); err == nil {
					gone = append(gone, e)
				} else if !isFault(err) {
					return err
				}
			}
		}
		rest, err := b.ofToken(ctx, t, from)
		if err != nil {
			return err
		}
		for _, e := range rest {
			if (b.isLeftover(e.name()) || e.Number < first) && e.isOlder(newest, leftoversStay) {
				gone = append(gone, e)
			}
		}
	}
	return forEach(ctx, len(gone), func(ctx context.Context, i int) error {
		return b.delete(ctx, logPath(b.cluster, gone[i].ref))
	})
}
