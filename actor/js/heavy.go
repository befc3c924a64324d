package js

import (
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/js/program"
)

// A version is heavy if its long steps have taken heavyTime of CPU time in the current period, or
// in the one before.
const (
	heavyTime   = 2 * time.Second
	heavyPeriod = 10 * time.Minute
)

// longSteps adds up the CPU time of a version's steps of at least place.LongStep.
type longSteps struct {
	mu         sync.Mutex
	period     time.Duration // its number
	spent      time.Duration // in that period
	heavyUntil time.Duration
}

func (l *longSteps) add(now, spent time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if period := now / heavyPeriod; period != l.period {
		l.period, l.spent = period, 0
	}
	if l.spent += spent; l.spent >= heavyTime {
		l.heavyUntil = (l.period + 2) * heavyPeriod
	}
}

func (l *longSteps) isHeavy(now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now < l.heavyUntil
}

// IsHeavy reports whether a Program has recently spent seconds in long steps.
func (rt *Runtime) IsHeavy(p *program.Program) bool {
	rt.mu.Lock()
	v := rt.versions[p]
	rt.mu.Unlock()
	return v != nil && v.long.isHeavy(rt.readClock())
}
