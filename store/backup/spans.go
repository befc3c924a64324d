package backup

import (
	"context"
	"errors"
	"math"
	"slices"
)

// Span is a time in which every moment can be restored.
type Span struct{ First, Last Moment }

// Summary is what a bucket has of one cluster.
type Summary struct {
	Settings
	Files int
	Bytes int64
	Keys  []KeyUse // the first is that of the newest file
	Spans []Span   // oldest first
	Notes []string // about files that are missing or cannot be read
}

// Summary lists all files, but reads only a few headers. So it misses damage that Verify finds.
func (b *Backup) Summary(ctx context.Context) (Summary, error) {
	sum := Summary{Settings: b.head.Settings}
	all, err := b.inventory(ctx)
	if err != nil {
		return sum, b.explainLocked(ctx, err)
	}
	for _, f := range all.files {
		sum.Files++
		sum.Bytes += f.size
	}
	for _, why := range all.faults {
		sum.Notes = append(sum.Notes, why.Error())
	}
	if sum.Keys, err = b.countKeyUses(ctx, all.files); err != nil {
		return sum, err
	}
	sum.Spans, err = b.allSpans(ctx, math.MaxInt)
	return sum, err
}

// spans returns the last spans up to a number, oldest first.
func (b *Backup) spans(ctx context.Context, upTo uint64, limit int) (found []Span, _ error) {
	low, err := b.lowest(ctx)
	if err != nil {
		return nil, err
	}
	low = max(low, b.fork+1)
	if err := b.listAhead(ctx, low, upTo); err != nil {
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
