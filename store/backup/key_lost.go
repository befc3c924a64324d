package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// skipLocked returns b as if it began after the last file whose key is missing, and the time of
// that beginning. cause is the error of a look at all files. If no earlier key is its reason,
// skipLocked returns it.
func (b *Backup) skipLocked(ctx context.Context, cause error) (*Backup, time.Time, error) {
	first := b.head.Log.KeySince
	if !errors.Is(cause, ErrKey) || first == nil || b.HoldsCopies() {
		return nil, time.Time{}, cause
	}
	for first.Number > 1 {
		h, err := b.at(ctx, first.Number-1)
		if err != nil && !isFault(err) && !errors.Is(err, ErrKey) {
			return nil, time.Time{}, err
		} else if err != nil || h.Log.KeySince == nil || h.Log.KeySince.Number >= first.Number {
			break
		}
		first = h.Log.KeySince
	}
	links, rest := *b.chain, *b
	rest.chain, links.locked, links.runs = &links, locked{}, nil
	links.tokens = slices.DeleteFunc(slices.Clone(b.tokens),
		func(t shard.Token) bool { return t < first.Token })
	for _, r := range b.runs {
		if r.first = max(r.first, first.Number); r.first <= r.last {
			links.runs = append(links.runs, r)
		}
	}
	return &rest, first.time(), nil
}

// findChainPastLocked is chainAt for a time after the files of a missing key.
func (b *Backup) findChainPastLocked(ctx context.Context, w When, cause error) (*Backup, error) {
	rest, since, err := b.skipLocked(ctx, cause)
	if err != nil {
		return nil, err
	} else if w.time.Before(since) {
		return nil, b.explainLocked(ctx, cause)
	}
	c, err := rest.chainAt(ctx, w)
	if c == rest {
		c = b // rest would take a base of the missing key for lost
	}
	return c, err
}

// explainLocked adds to the error about an earlier key what can be restored without it.
func (b *Backup) explainLocked(ctx context.Context, cause error) error {
	rest, _, err := b.skipLocked(ctx, cause)
	if err != nil {
		return cause
	}
	spans, _ := rest.allSpans(ctx, spansShown) // after an error, there is no hint
	for _, s := range spans {
		cause = fmt.Errorf("%w; the restore points from %v to %v work without it", cause, s.First,
			s.Last)
	}
	return cause
}

// planRetentionPastLocked lets the files of a missing key go, but only when a restore point that
// needs none of them is itself beyond the keep. Until then they stay: the key may turn up.
func (b *Backup) planRetentionPastLocked(ctx context.Context, keep time.Duration,
	cause error) (*retention, error) {
	rest, _, err := b.skipLocked(ctx, cause)
	if err != nil {
		return nil, err
	}
	spans, err := rest.spans(ctx, b.head.Log.File.Number, math.MaxInt)
	if err != nil {
		return nil, err
	} else if len(spans) == 0 {
		return nil, cause
	}
	first, err := rest.entry(ctx, spans[0].First.Name)
	if err != nil {
		return nil, err
	}
	r, err := rest.planRetention(ctx, keep)
	if err == nil && !first.isOlder(r.newest, max(r.age, leftoversStay)) {
		return nil, cause
	}
	return r, err
}
