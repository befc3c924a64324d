package js

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// A timer keeps its instance, unless memory is short and no idle instance is left. Forgotten timers
// are common, and would otherwise fill the budget and keep all new objects out.

// timersTime is how long an object must have had no event before its timers give way.
const timersTime = 70 * time.Second

// loadedTimersTime is timersTime for loaded code. It is less than a call waits for memory or for a
// child, so the forgotten timers of such code fail no call.
const loadedTimersTime = 5 * time.Second

var errTimersEvicted = new(*errDropped)

// evictTimers ends instances that have only timers, those with the oldest events first, until they
// have freed about want bytes. It returns those.
func (rt *Runtime) evictTimers(isolates []*isolate, want int) (freed int) {
	type candidate struct {
		*instance
		lastEvent time.Time
	}
	var all []candidate
	var stubBytes int64
	for _, iso := range isolates {
		for _, in := range iso.listInstances() {
			if o := in.object; o != nil {
				o.pins.mu.Lock()
				if o.pins.count == 0 && in.hasAtMost(pending.Timer) {
					all = append(all, candidate{in, o.lastEvent})
				} else if o.pins.count == 0 && in.hasOnlyStubs() {
					stubBytes += max(in.share.Load(), minShare)
				}
				o.pins.mu.Unlock()
			}
		}
	}
	slices.SortFunc(all, func(a, b candidate) int { return a.lastEvent.Compare(b.lastEvent) })
	held := 0
	for _, in := range all {
		share := max(int(in.share.Load()), minShare)
		if freed < want && in.evictWithTimers() {
			freed += share
		} else {
			held += share
		}
	}
	rt.timerBytes.Store(int64(held))
	rt.sessions.heldBytes.Store(stubBytes)
	return freed
}

// hasOnlyStubs reports whether stubs keep an instance without events from giving way.
func (in *instance) hasOnlyStubs() bool {
	in.mu.Lock()
	hasStubs := in.work.hasStubs
	in.mu.Unlock()
	return hasStubs && in.hasAtMost(pending.Timer|pending.Listener)
}

// evictWithTimers ends the instance if it still has only timers, and no recent event. The object
// keeps its pointer, so that its next event waits until the sockets are closed.
func (in *instance) evictWithTimers() bool {
	o, quiet := in.object, timersTime
	if in.iso.version.loaded != nil {
		quiet = loadedTimersTime
	}

	o.pins.mu.Lock()
	ends := o.pins.count == 0 && time.Since(o.lastEvent) >= quiet && in.hasAtMost(pending.Timer)
	if ends {
		in.cancel(errTimersEvicted)
	}
	o.pins.mu.Unlock()
	if ends {
		in.end(nil)
		in.iso.rt.evicted.Add(1)
	}
	return ends
}

// describeRefusal returns the error for an object that finds no room. Sending less does not help
// if timers or stubs hold the memory.
func (rt *Runtime) describeRefusal() actor.Error {
	refusal := *budget.ErrFull
	if int(rt.timerBytes.Load()) > rt.budget.Limit()/4 {
		refusal.Message = "cannot hold more data for Workers: objects with pending timers fill " +
			"their memory budget, and give way only 70 s after their last event; clear timers " +
			"that are not needed, use alarms, or raise --workers-budget"
	} else if int(rt.sessions.heldBytes.Load()) > rt.budget.Limit()/4 {
		refusal.Message = "cannot hold more data for Workers: objects with open RPC stubs fill " +
			"their memory budget; dispose each stub after its last use, as `using` does, or " +
			"raise --workers-budget"
	}
	return refusal
}
