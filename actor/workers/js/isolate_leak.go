package js

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// leakGrace is how long a replaced isolate may keep memory that others wait for. They must get it
// before they are refused.
const leakGrace = budget.MaxWait / 2

// replaceIfLeaked follows a collection. It drains an isolate whose module variables have nearly
// filled it, or keep growing through one object, and keeps such an object apart from now on. Call
// it with the isolate's lock held.
func (iso *isolate) replaceIfLeaked() {
	if iso.version.loaded != nil { // it has only one isolate, which ends at its limit
		return
	}
	rt, h := iso.rt, iso.readHeap()
	leakers := iso.memory.leaks.Settle(h)
	for _, id := range leakers {
		rt.cfg.Logger.Warn("an object keeps leaving memory in a module's variables",
			"effect", "it gets its own isolate", "object", id, "advice", "look for a leak")
	}
	isFilled := h.HasLeaked()
	if isFilled && !iso.draining.Load() {
		rt.cfg.Logger.Warn("a module's variables have nearly filled an isolate",
			"effect", "it is replaced", "worker", iso.version.Worker,
			"advice", "look for a leak, or raise --workers-memory")
	}
	if !isFilled && len(leakers) == 0 {
		return
	}

	rt.mu.Lock()
	defer rt.mu.Unlock()
	now := rt.readClock()
	for _, id := range leakers {
		rt.suspects.large.Add(id, now, breakerTime, maxBreakers)
	}
	if iso.closableAt == 0 {
		iso.closableAt = now + leakGrace
		iso.drain()
	}
}

// resetLargestLeak closes an isolate whose memory others wait for: the largest of an object that
// has broken one before, or else the largest that a leak has had replaced. Otherwise a few leaks,
// each below its own limit, would fill the budget and keep all new instances out. One socket can
// keep a replaced isolate open for ever.
func (rt *Runtime) resetLargestLeak() {
	all, now := rt.listIsolates(), rt.readClock()
	rt.mu.Lock()
	largest, bytes := findLargest(all, func(iso *isolate) bool {
		return rt.suspects.breakers.Has(iso.group.owner, now)
	})
	var breaker actor.ID
	if largest != nil {
		breaker = largest.group.owner
	} else {
		largest, bytes = findLargest(all, func(iso *isolate) bool {
			return iso.closableAt != 0 && now >= iso.closableAt
		})
	}
	if largest == nil {
		rt.mu.Unlock()
		return
	}

	largest.end(errOverdrawn)
	largest.discard()
	rt.broken++
	rt.mu.Unlock()

	const advice = "look for a leak, or raise --workers-budget"
	if breaker.IsZero() {
		rt.cfg.Logger.Error("an isolate that has leaked holds memory that others wait for",
			"effect", "its objects are reset", "worker", largest.version.Worker, "bytes", bytes,
			"advice", advice)
		return
	}
	rt.cfg.Logger.Error("an object that has broken an isolate holds memory that others wait for",
		"effect", "it is reset", "object", breaker, "bytes", bytes, "advice", advice)
}

// findLargest returns the matching isolate that has grown most, or nil if none has grown much.
func findLargest(all []*isolate, matches func(*isolate) bool) (largest *isolate, growth int) {
	for _, iso := range all {
		h := iso.readHeap()
		if n := h.Used - h.Base; n > growth && h.IsLarge(n) && matches(iso) {
			largest, growth = iso, n
		}
	}
	return largest, growth
}
