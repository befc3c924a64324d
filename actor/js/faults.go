package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/js/program"
)

// The isolates of a version keep breaking if so many have broken within so long.
const (
	oftenBreaks = 3
	oftenTime   = 10 * time.Minute
)

// faults has the failures of the isolates of a version. Runtime.mu guards it.
type faults struct {
	unloadable bool                   // the last attempt has failed
	breaks     [oftenBreaks]time.Time // the latest, the oldest first
}

func (rt *Runtime) noteLoad(v *version, err error) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	v.faults.unloadable = err != nil
}

func (rt *Runtime) noteBreak(v *version) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	rt.broken++
	copy(v.faults.breaks[:], v.faults.breaks[1:])
	v.faults.breaks[oftenBreaks-1] = time.Now()
}

// Faults reports whether the last attempt to load a Program has failed, and whether its isolates
// keep breaking.
func (rt *Runtime) Faults(p *program.Program) (unloadable, breaking bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	v := rt.versions[p]
	if v == nil {
		return false, false
	}
	return v.faults.unloadable, time.Since(v.faults.breaks[0]) < oftenTime
}

// Broken returns how many isolates have broken in a step.
func (rt *Runtime) Broken() uint64 {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return rt.broken
}
