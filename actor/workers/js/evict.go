package js

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/js/internal/pending"
)

// An eviction ends an idle instance. The activation stays, and its next event makes a new one.

// pins counts the events of an object. Every entry from the host pins the object. So while the
// count is 0, the holder of mu may use the fields that otherwise need the turn.
type pins struct {
	mu    sync.Mutex
	count int
}

// pin prevents evictions until unpin. It first evicts an instance that must change its isolate.
func (o *object) pin() *object {
	o.pins.mu.Lock()
	var in *instance
	if o.pins.count++; o.pins.count == 1 {
		in = o.in
	}
	if in != nil && in.iso.isLost() { // the event gets a new instance, and need not fail
		o.pins.mu.Unlock()
		o.rt.mu.Lock()
		defer o.rt.mu.Unlock()
		o.rt.discardLost(in.iso.version)
		return o
	}
	moves := in != nil && (in.moves.Load() || in.iso.draining.Load()) && !in.stays.Load() &&
		in.isIdle()
	o.pins.mu.Unlock()
	if moves {
		in.end(errDropped)
	}
	return o
}

func (o *object) unpin() {
	o.pins.mu.Lock()
	defer o.pins.mu.Unlock()
	o.pins.count--
	o.tellParent()
}

// isIdle reports whether the end of an instance without events would lose only its variables.
func (in *instance) isIdle() bool { return in.hasAtMost(0) }

// hasAtMost reports whether an instance without events has no work but of some kinds.
func (in *instance) hasAtMost(kinds pending.Kind) bool {
	return in == in.object.alive() && in.object.busy == 0 &&
		!in.hasWork((pending.Any|pending.Mark)&^kinds)
}

// evict ends the instance if it is still idle.
func (in *instance) evict() bool {
	o := in.object
	o.pins.mu.Lock()
	idle := o.pins.count == 0 && in.isIdle()
	if idle {
		o.in = nil
	}
	o.pins.mu.Unlock()
	if idle {
		in.end(errDropped)
		in.iso.rt.evicted.Add(1)
	}
	return idle
}

type idleInstance struct {
	*instance
	since time.Duration // negative for an old version, whose instance is of no more use
}

func (iso *isolate) listInstances() []*instance {
	iso.owners.mu.Lock()
	defer iso.owners.mu.Unlock()
	return slices.Collect(maps.Values(iso.owners.all))
}

func (iso *isolate) listIdle() (idle []idleInstance) {
	rt := iso.rt
	rt.mu.Lock()
	kept := rt.isKept(iso.version)
	rt.mu.Unlock()
	for _, in := range iso.listInstances() {
		o := in.object
		if o == nil && iso.version.loaded != nil { // only there do facets and requests mix
			continue
		} else if o == nil {
			break
		}
		o.pins.mu.Lock()
		if o.pins.count == 0 && in.isIdle() {
			since := o.lastEvent.Sub(rt.born)
			if !kept {
				since = -1
			}
			idle = append(idle, idleInstance{in, since})
		}
		o.pins.mu.Unlock()
	}
	return idle
}

// minShare is about the size of an instance without variables.
const minShare = 1 << 10

// evictOldest evicts instances until they have freed about want bytes, which it returns.
func evictOldest(idle []idleInstance, want int) (freed int) {
	slices.SortFunc(idle, func(a, b idleInstance) int { return cmp.Compare(a.since, b.since) })
	for _, in := range idle {
		if freed >= want {
			break
		}
		share := int(in.share.Load())
		if in.evict() {
			freed += max(share, minShare)
		}
	}
	return freed
}

// evictExcess makes room in an isolate whose instances have grown. One that has most of the memory
// stays, since it would only fill another shared isolate. Call it with the isolate's lock held.
func (iso *isolate) evictExcess() {
	h := iso.readHeap()
	if h.Excess() <= 0 {
		return
	}
	idle := slices.DeleteFunc(iso.listIdle(),
		func(in idleInstance) bool { return int(in.share.Load()) > h.Used/2 })
	if evictOldest(idle, h.Excess()) > 0 {
		iso.collectGarbage()
	}
}

const (
	// searchPause follows a search that found too little. Otherwise each charge would cause one.
	searchPause = 50 * time.Millisecond
	// blockedTime is the age of a step from which its isolate is not expected to free memory soon.
	blockedTime = 250 * time.Millisecond
)

// relievePressure frees memory for the budget: unused isolates, garbage, and idle instances.
func (rt *Runtime) relievePressure() {
	rt.cachePool.Trim()
	if rt.readClock() < rt.searchAt {
		return
	}
	excess, room := rt.budget.Excess(), rt.budget.Room()
	want := excess - rt.discardUnused(excess)
	all := slices.DeleteFunc(rt.listIsolates(),
		func(iso *isolate) bool { return iso.findHolder(blockedTime) != nil })
	for _, iso := range all {
		if iso.isWorthCollecting() {
			want -= int(iso.memory.garbage.Load())
		}
	}
	if want > 0 {
		var idle []idleInstance
		for _, iso := range all {
			idle = append(idle, iso.listIdle()...)
		}
		// A collection visits the whole heap, so each must free a good amount.
		extra := rt.budget.Limit() / 16
		if want -= evictOldest(idle, want+extra); want > 0 {
			want -= rt.evictTimers(all, want+extra)
		}
		if want+extra > 0 {
			rt.searchAt = rt.readClock() + searchPause
		}
		if freed := excess - want; room+freed <= 0 && rt.budget.Usage().Waiting > 0 {
			rt.resetLargestLeak()
		}
	}
	for _, iso := range all {
		if iso.isWorthCollecting() {
			iso.collectSoon(true)
		}
	}
}

// isWorthCollecting is hasMuchGarbage under pressure.
func (iso *isolate) isWorthCollecting() bool {
	m := &iso.memory
	used := m.used.Load()
	return m.garbage.Load() > max(used/64, minGarbage/16) ||
		used-m.lowest.Load() > max(used/4, minGarbage)
}

// discardUnused closes isolates without instances until they have freed want bytes. Those of the
// Worker are often unused between two requests, so they close only if no room is left.
func (rt *Runtime) discardUnused(want int) (freed int) {
	all, exhausted := rt.listIsolates(), rt.budget.Room() <= 0
	rt.mu.Lock()
	defer rt.mu.Unlock()
	for _, iso := range all {
		h := iso.readHeap()
		unneeded := rt.readClock()-time.Duration(iso.steppedAt.Load()) > budget.MaxWait/2
		hasGrown := h.IsLarge(h.Used - h.Base)
		if freed < want && iso.users == 0 && (unneeded || hasGrown) &&
			(exhausted || !iso.group.worker) {
			freed += h.Used
			iso.discard()
		}
	}
	return freed
}

// awaitRoom waits until the budget has room for a new instance. The events behind a refused one do
// not wait again. A socket's event is never refused, because nobody would repeat it.
func (o *object) awaitRoom(ctx context.Context) error {
	b := o.rt.budget
	switch {
	case b.Room() > 0:
		return nil
	case time.Since(o.refusedAt) < budget.ErrFull.RetryAfter:
		_ = b.Refuse(budget.Isolates) // counts it
	default:
		err := o.state.Await(ctx, func(ctx context.Context) error { return b.WaitRoom(ctx, 1) })
		if !errors.Is(err, budget.ErrFull) {
			return err
		}
		o.refusedAt = time.Now()
	}
	if o.socketEvents > 0 {
		return nil
	}
	refusal := o.rt.describeRefusal()
	return refusal.WithCause(family.Refusal{})
}

// awaitRoom delays a request while the budget is used up and the isolate's requests have much of
// it. Other requests go on, because objects may need them to finish.
func (iso *isolate) awaitRoom(ctx context.Context) error {
	if h := iso.readHeap(); !h.IsLarge(h.Shares - int(iso.memory.garbage.Load())) {
		return nil
	}
	return iso.rt.budget.WaitRoom(ctx, 1)
}
