package js

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// An idle Worker has no isolate. Otherwise hundreds of previews would use up the budget.
const (
	isolateIdleTime = 5 * time.Minute // without an instance
	sweepTime       = 10 * time.Second

	// A deployment loads its version into an isolate, which then waits for the first request.
	preloadTime  = 10 * time.Second
	maxPreloaded = 4
)

// sweepIdle closes the isolates that are lost or have long been unused.
func (rt *Runtime) sweepIdle() {
	rt.mu.Lock()
	defer rt.mu.Unlock()

	open := 0
	for _, v := range rt.versions {
		rt.discardLost(v)
		for i := len(v.isolates) - 1; i >= 0; i-- {
			if iso := v.isolates[i]; iso.hasExpired() {
				rt.discardIdle(iso)
			}
		}
		open += len(v.isolates)
	}
	rt.reviewSpare()
	rt.sweepLoadedLocked(open == 0)

	if open == 0 || rt.closed {
		rt.sweeper = nil
	} else {
		rt.sweeper.Reset(sweepTime)
	}
}

// trimPreloaded closes the oldest of too many isolates that have had no instance yet.
func (rt *Runtime) trimPreloaded() {
	rt.mu.Lock()
	defer rt.mu.Unlock()

	var all []*isolate
	for _, v := range rt.versions {
		for _, iso := range v.isolates {
			if iso.users == 0 && !iso.hasServed {
				all = append(all, iso)
			}
		}
	}
	slices.SortFunc(all, func(a, b *isolate) int {
		return cmp.Compare(b.steppedAt.Load(), a.steppedAt.Load())
	})
	for _, iso := range all[min(len(all), maxPreloaded):] {
		rt.discardIdle(iso)
	}
}

// The remaining functions must be called with Runtime.mu held.

func (iso *isolate) hasExpired() bool {
	idle := iso.rt.readClock() - time.Duration(iso.steppedAt.Load())
	return iso.users == 0 && (idle > isolateIdleTime || !iso.hasServed && idle >= preloadTime)
}

// discardIdle closes an isolate. The compiled code goes with the last one of its version, unless
// doctor has something to say about that version.
func (rt *Runtime) discardIdle(iso *isolate) {
	iso.discard()

	v := iso.version
	if len(v.isolates) == 0 && len(v.notices) == 0 && v.faults == (faults{}) {
		rt.dropVersion(v)
	}
}

func (rt *Runtime) dropVersion(v *version) {
	if rt.versions[v.Program] == v {
		delete(rt.versions, v.Program)
		rt.budget.Add(budget.Programs, -programSize(v.Program))
	}
}
