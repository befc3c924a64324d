package loader

import "time"

// Bounds of what loaded code may log, in bytes. Each line counts lineOverhead besides its text.
const (
	CallLines    = 256 << 10 // of one call
	lineBurst    = 4 << 20   // of all code that one Worker has loaded
	lineRate     = 256 << 10 // likewise, in each second
	lineOverhead = 128

	warningPause = time.Minute
)

// Verdict says what becomes of a line.
type Verdict int

// The verdicts.
const (
	Keep Verdict = iota
	Drop
	Warn // drop it, and log that lines are dropped
)

// Throttle bounds the lines of all code that one Worker has loaded. A bound for each child would
// not do, because loads are cheap. Its zero value is ready.
type Throttle struct {
	paidAt time.Duration // when the lines so far will have been paid for at lineRate
	warnAt time.Duration
}

// Admit decides on a line of n bytes. logged is the count of its call, which starts at 0. It is nil
// for a line that belongs to no call.
func (t *Throttle) Admit(n int, logged *int, now time.Duration) Verdict {
	n += lineOverhead
	if logged != nil {
		if *logged > CallLines {
			return Drop
		}
		*logged += n
	}

	paidAt := max(t.paidAt, now) + time.Duration(n)*time.Second/lineRate
	if paidAt-now > lineBurst/lineRate*time.Second {
		if now < t.warnAt {
			return Drop
		}
		t.warnAt = now + warningPause
		return Warn
	}

	t.paidAt = paidAt
	if logged != nil && *logged > CallLines {
		return Warn
	}
	return Keep
}
