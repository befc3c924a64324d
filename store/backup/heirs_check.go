package backup

import (
	"cmp"
	"context"
	"time"
)

// clockMargin is how far two clocks may differ. It is also the time that a source which has just
// returned has to read a claim, before its new files count against that.
const clockMargin = time.Minute

// Why a claim does not count.
const (
	whyStaleCopy = "it was restored from a copy of the bucket, in which its source seemed to have " +
		"ended"
	whyCopied = "its files were copied here from another bucket, or from a copy of this one, and " +
		"its source has continued"
	whyOutlived = "it has stopped writing, and its source has continued"
)

// voidClaim is a result of CheckHeir. It holds until the heir writes again.
type voidClaim struct {
	written time.Time
	why     string
}

// CheckHeir returns why the claim of an heir is void, or "". It is void if the source has outlived
// the heir. One that was made in a copy of the bucket is that of a rehearsal, unless the source has
// been silent since.
func (l *Lookout) CheckHeir(ctx context.Context, h Heir) (why string, _ error) {
	if v, ok := l.void[h.Cluster]; ok && v.written.Equal(h.Written) {
		return v.why, nil
	}

	f, until := files{l.Bucket, l.Source}, time.Now().Add(-clockMargin)
	isHere, err := newChain(f).hasStamp(ctx, h.Origin.Place)
	if err != nil {
		return "", err
	} else if isHere && h.Origin.QuietTo == 0 && until.Sub(h.Written) < clockMargin {
		return "", nil // no file of the source could matter
	}

	source, err := open(ctx, f)
	isFinal := false
	if err == nil && source.head != nil {
		why, isFinal, err = source.judgeClaim(ctx, h, isHere, until)
	}
	if IsBucketError(err) || ctx.Err() != nil {
		return "", cmp.Or(err, context.Cause(ctx))
	}

	if isFinal {
		l.void[h.Cluster] = voidClaim{h.Written, why}
	}
	return why, nil
}

// judgeClaim is CheckHeir by the source's files up to a time. isHere says that the claim was made
// in this bucket, and isFinal that no later silence of the source changes the answer.
func (b *Backup) judgeClaim(ctx context.Context, h Heir, isHere bool,
	until time.Time) (why string, isFinal bool, _ error) {
	o := h.Origin
	if o.QuietTo != 0 {
		before, _, err := b.findLastTwo(ctx, time.UnixMilli(o.QuietTo))
		if err != nil {
			return "", false, err
		} else if before.Millis > o.QuietFrom {
			return whyStaleCopy, true, nil
		}
	}

	before, last, err := b.findLastTwo(ctx, until)
	if err != nil {
		return "", false, err
	}

	// An idle cluster writes in its first round after idleEvery.
	longestPause := 2 * max(idleEvery, b.Activity().Every)
	switch {
	case !isHere && before.time().Sub(time.UnixMilli(o.Declared)) > clockMargin:
		return whyCopied, true, nil
	case !isHere && (last.Number == 0 || until.Sub(last.time()) < longestPause):
		return whyCopied, false, nil
	// The bucket's clock must agree, or a successor whose clock is behind would be ignored.
	case before.time().Sub(h.Written) > clockMargin && before.modified.Sub(h.stored) > clockMargin:
		return whyOutlived, true, nil
	}
	return "", false, nil
}

// findLastTwo returns the last two files up to a time. Each is zero if it cannot be found. Only the
// earlier one shows that the cluster reached the bucket at its time: the later one may have been
// sent into an outage, and have arrived after that.
func (b *Backup) findLastTwo(ctx context.Context, until time.Time) (before, last entry, _ error) {
	n, err := b.findListedBy(ctx, until)
	if err == nil {
		last, err = b.entry(ctx, n)
	}
	if err == nil {
		before, err = b.entry(ctx, b.nameOf(n.Number-1))
	}
	if IsBucketError(err) {
		return entry{}, entry{}, err
	}
	return before, last, nil
}
