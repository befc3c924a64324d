package js

import (
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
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

// add reports whether the step has made the version heavy for the first time.
func (l *longSteps) add(now, spent time.Duration) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if period := now / heavyPeriod; period != l.period {
		l.period, l.spent = period, 0
	}
	if l.spent += spent; l.spent >= heavyTime {
		first = l.heavyUntil == 0
		l.heavyUntil = (l.period + 2) * heavyPeriod
	}
	return first
}

func (l *longSteps) isHeavy(now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now < l.heavyUntil
}

// countLongStep suggests V8 once for a heavy version. Whoever only installs an application cannot
// know that it computes, and watches the log, not doctor.
func (rt *Runtime) countLongStep(v *version, spent time.Duration) {
	if v.long.add(rt.readClock(), spent) && !v.isOnV8() && v.loaded == nil {
		rt.cfg.Logger.Warn("a Worker spends much CPU time on QuickJS", "worker", v.Worker,
			"advice", "if it computes, pass --engine v8 to dev or deploy; that needs Node.js")
	}
}

// IsHeavy reports whether a Program has recently spent seconds in long steps.
func (rt *Runtime) IsHeavy(p *program.Program) bool {
	rt.mu.Lock()
	v := rt.versions[p]
	rt.mu.Unlock()
	return v != nil && v.long.isHeavy(rt.readClock())
}
