package catchup

import "time"

const (
	// minRate is the bytes a second that writers get in addition to their credit. Without it, a
	// receiver that barely moves would stop the shard.
	minRate = 256 << 10
	// maxSaved bounds unused credit.
	maxSaved = 4 << 20
)

// Brake limits the bytes that a shard's writers submit. The zero value admits everything.
type Brake struct {
	on      bool
	credit  int64 // a batch of any size may overdraw it
	small   int64 // lets small batches pass while the debt of a large one is paid off
	refused bool
}

// Admit reports whether a batch may be submitted now. If so, it uses up credit.
func (b *Brake) Admit(bytes int64, small bool) bool {
	switch {
	case !b.on:
		return true
	case b.credit > 0:
	case small && b.small > 0:
		b.small -= bytes
	default:
		b.refused = true
		return false
	}
	b.credit -= bytes
	return true
}

// Follow applies the verdict for a span of time, and reports whether refused writers should retry.
func (b *Brake) Follow(v Verdict, span time.Duration) (retry bool) {
	retry, b.refused = b.refused, false
	if !v.Slow {
		*b = Brake{}
		return retry
	}
	earned := v.Credit + int64(minRate*span.Seconds())
	b.on = true
	b.credit = min(b.credit, maxSaved) + earned
	b.small = min(b.small, minRate) + earned/2
	return retry
}
