package place

import (
	"maps"
	"time"
)

// An object is slow if its steps of at least LongStep have taken slowTime of CPU time, beyond a
// twentieth of the time between them.
const (
	LongStep = 50 * time.Millisecond
	slowTime = 500 * time.Millisecond
)

// Pace has the recent long steps of an instance.
type Pace struct{ debt, last time.Duration }

// AddStep counts a long step that has ended at now. After it reports a slow instance, the count
// begins again.
func (p *Pace) AddStep(now, spent time.Duration) (slow bool) {
	p.debt = max(p.debt-(now-p.last)/20, 0) + spent
	p.last, slow = now, p.debt >= slowTime
	if slow {
		p.debt = 0
	}
	return slow
}

// Suspects has the time until which each key is kept apart.
type Suspects[K comparable] map[K]time.Duration

// Has reports whether a key is kept apart at now.
func (s Suspects[K]) Has(key K, now time.Duration) bool { return now < s[key] }

// Add keeps a key apart for a term. It reports false if there are limit others.
func (s Suspects[K]) Add(key K, now, term time.Duration, limit int) bool {
	maps.DeleteFunc(s, func(_ K, until time.Duration) bool { return until <= now })
	if len(s) >= limit && !s.Has(key, now) {
		return false
	}
	s[key] = now + term
	return true
}
