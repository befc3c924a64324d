package backup

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/ringfence/ringfence/ring"
)

// Span is a time in which every moment can be restored.
type Span struct{ First, Last Moment }

// Summary is what a bucket has of one cluster.
type Summary struct {
	Settings
	Files int
	Bytes int64
	Spans []Span   // oldest first
	Notes []string // about files that are missing or cannot be read
}

// Summary lists all files, but reads only a few headers. So it misses damage that Verify finds.
func (b *Backup) Summary(ctx context.Context) (Summary, error) {
	sum := Summary{Settings: b.head.Settings}
	all, err := b.inventory(ctx)
	if err != nil {
		return sum, err
	}
	for _, f := range all.files {
		sum.Files++
		sum.Bytes += f.size
	}
	for _, why := range all.faults {
		sum.Notes = append(sum.Notes, why.Error())
	}
	sum.Spans, err = b.spans(ctx, b.head.Log.File.Number, math.MaxInt)
	return sum, err
}

// spans returns the last spans up to a number, oldest first.
func (b *Backup) spans(ctx context.Context, upTo uint64, limit int) (found []Span, _ error) {
	low, err := b.lowest(ctx)
	if err != nil {
		return nil, err
	}
	for n := upTo; n >= low && len(found) < limit; {
		h, err := b.at(ctx, n)
		if isFault(err) {
			n--
			continue
		} else if err != nil {
			return nil, err
		}
		first := n
		for ; first > max(h.Log.lastGap(), low); first-- {
			if _, err := b.entry(ctx, b.nameOf(first-1)); isFault(err) {
				break
			} else if err != nil {
				return nil, err
			}
		}
		s, ok, err := b.spanIn(ctx, first, h)
		if isFault(err) {
			continue // a file in between is now known to be bad
		} else if err != nil {
			return nil, err
		}
		if ok {
			found = append(found, s)
		}
		n = first - 1
	}
	slices.Reverse(found)
	return found, nil
}

// spanIn returns the span in files that have neither a gap nor a fault between them. If one of them
// has its bases, so have all later ones.
func (b *Backup) spanIn(ctx context.Context, first uint64, end *header) (_ Span, ok bool, _ error) {
	n := end.Log.File.Number
	from, err := b.search(ctx, first, n, func(h *header) (bool, error) {
		_, err := b.plan(ctx, h, false, false)
		if isFault(err) || errors.Is(err, errNoBase) {
			return false, nil
		}
		return true, err
	})
	if err != nil || from > end.Log.Last.Number {
		return Span{}, false, err
	}
	from, err = b.search(ctx, from, n,
		func(h *header) (bool, error) { return h.Log.Last.Number >= from, nil })
	if err != nil {
		return Span{}, false, err
	}
	h, err := b.at(ctx, from)
	if err != nil {
		return Span{}, false, err
	}
	return Span{h.Log.File.moment(), end.Log.Last.moment()}, true, nil
}

// search returns the first number from low to high from which on holds is true, or high+1.
func (b *Backup) search(ctx context.Context, low, high uint64,
	holds func(*header) (bool, error)) (uint64, error) {
	for high++; low < high; {
		mid := low + (high-low)/2
		h, err := b.at(ctx, mid)
		if err != nil {
			return 0, err
		}
		if ok, err := holds(h); err != nil {
			return 0, err
		} else if ok {
			high = mid
		} else {
			low = mid + 1
		}
	}
	return low, nil
}

// inventory is all files of a backup, and the faults that show without reading the log files.
type inventory struct {
	files  []listed
	faults []error
}

type listed struct {
	path   string
	size   int64
	counts bool  // it is no leftover
	log    ref   // zero for the files of bases
	base   *base // nil for log files
	hash   *hash // of a part, as its index has it
}

func (b *Backup) inventory(ctx context.Context) (all inventory, _ error) {
	all.faults = slices.Clone(b.beyond)
	for _, t := range b.tokens {
		entries, err := b.ofToken(ctx, t, 0)
		if err != nil {
			return all, err
		}
		for _, e := range entries {
			all.files = append(all.files, listed{path: logPath(b.cluster, e.ref), size: e.size,
				counts: b.has(e.name()), log: e.ref})
		}
	}
	low, err := b.lowest(ctx)
	if err != nil {
		return all, err
	}
	for n := low; n < b.head.Log.File.Number; n++ {
		if _, err := b.entry(ctx, b.nameOf(n)); isFault(err) {
			all.faults = append(all.faults, b.withTime(ctx, n, err))
		} else if err != nil {
			return all, err
		}
	}
	shards := make([]inventory, len(b.bases))
	err = forEach(ctx, len(shards), func(ctx context.Context, s int) error {
		return b.listBases(ctx, ring.ShardID(s), &shards[s])
	})
	for _, s := range shards {
		all.files, all.faults = append(all.files, s.files...), append(all.faults, s.faults...)
	}
	return all, err
}

func (b *Backup) listBases(ctx context.Context, s ring.ShardID, into *inventory) error {
	bases, err := b.basesOf(ctx, s)
	if err != nil {
		return err
	}
	for _, x := range bases {
		if err := b.readIndex(ctx, x); err != nil {
			return err
		}
		entries, err := b.listParts(ctx, x)
		if err != nil {
			return err
		}
		counts := b.has(x.start) && !x.unfinished()
		for _, e := range entries {
			f := listed{path: x.dir + "/" + e.Name, size: e.Size, base: x}
			if i, ok := parseNumber(e.Name); ok && x.index != nil && i < uint64(len(x.index.Parts)) {
				f.hash = &x.index.Parts[i].Hash
			}
			f.counts = counts && (f.hash != nil || e.Name == indexName)
			into.files = append(into.files, f)
		}
		if counts && x.fault != nil {
			into.faults = append(into.faults, x.fault)
		}
	}
	_, faults, err := b.baseFor(ctx, b.head.Log, s, math.MaxUint64)
	for _, why := range faults {
		if !slices.Contains(into.faults, why) {
			into.faults = append(into.faults, why)
		}
	}
	return err
}
